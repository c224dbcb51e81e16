//! Where each setting stands in the tree of a workload. An option and the entry of `compare` for the same setting both write it from here.

use super::stages;
use crate::changes::{Changes, Edit, Origin, Setting};
use crate::compared::{name_of_entry, target_in};
use crate::directives::{self, POLICY, full_name};
use crate::from_yaml::FromText as _;
use crate::paths::{self, child, field, phases_with, put};
use crate::problem::Span;
use crate::quantity;
use crate::syntax::Distribution;
use crate::yaml::{Content, Node};
use crate::{ttl, ttl_patterns};
use cachebench_model::plan::compared::Dimension;
use cachebench_model::plan::{Capacity, MEMORY_LIKE, Target, memcached_options};
use cachebench_support::words;

pub(super) const COMPARE: &str = "compare";
pub(super) const MAXMEMORY: &str = "maxmemory";
const MASTERS: &str = "masters";
/// These two stand for the setting in all key spaces and phases that have it.
const DISTRIBUTION: &str = "keys.distribution";
const OPERATIONS: &str = "keys.operations";

/// The `values` of an option as one text in YAML.
pub(super) fn text(values: &[String]) -> String {
    match values {
        [only] => only.clone(),
        _ => format!("[{}]", values.join(", ")),
    }
}

/// Writes an option whose values are `node`. If it gives the setting one value, the result is the name of that setting in `compare`.
pub(super) fn write(
    edit: &Edit,
    (node, span): (Node, Span),
    tree: &mut Node,
    changes: &Changes,
) -> Result<Option<String>, String> {
    let name = prepare(edit, span, tree, changes)?;
    let typed = match node.content {
        Content::List(items) if edit.values.len() > 1 => items,
        _ => vec![node],
    };
    let nodes = typed
        .iter()
        .map(|node| in_workload(edit.setting, node, tree, changes.origin));
    let nodes = nodes.collect::<Result<Vec<Node>, String>>()?;
    if let [only] = nodes.as_slice()
        && !stages::is_labelled(edit.setting, &name, tree, changes)
    {
        write_one(edit.setting, &name, only, tree)?;
        return Ok(Some(name));
    }
    let content = match edit.setting {
        // Their form in a workload would make long labels.
        Setting::Zipf | Setting::Writes | Setting::KeySize => {
            let label = |value| {
                Node::scalar(
                    span,
                    format!("{} {value}", edit.option.trim_start_matches('-')),
                )
            };
            Content::Map(edit.values.iter().map(label).zip(nodes).collect())
        }
        _ => Content::List(nodes),
    };
    paths::set_compared(tree, &name, Node { span, content })?;
    Ok(None)
}

/// Returns the name of the edit's setting in `compare`, and removes from `tree` what would contradict it.
fn prepare(edit: &Edit, span: Span, tree: &mut Node, changes: &Changes) -> Result<String, String> {
    let spaces = spaces_with_settings(tree);
    let of_keys = |key: &str| match spaces.as_slice() {
        [] => Ok(format!("keys.{key}")),
        [only] => Ok(format!("keys.{only}.{key}")),
        [first, ..] => Err(format!(
            "the workload has several key spaces; name one, as in --set keys.{first}.{key}=…"
        )),
    };
    let is_one_traffic = spaces.len() == 1 && has_phase(tree, "traffic");
    let name = match edit.setting {
        Setting::Capacity => prepare_capacity(edit, tree, changes.origin),
        Setting::Policy => POLICY,
        Setting::MemoryLike => MEMORY_LIKE,
        Setting::Masters => prepare_cluster(span, tree)?,
        Setting::Keys => return of_keys("count"),
        Setting::KeySize => return of_keys("name"),
        Setting::Type => return of_keys("type"),
        Setting::Elements => return of_keys("elements"),
        Setting::Ttl => Dimension::TTL,
        Setting::Values if changes.origin == Origin::Keys => return of_keys(Dimension::VALUES),
        Setting::Values => Dimension::VALUES,
        Setting::Zipf if is_one_traffic => return of_keys("distribution"),
        Setting::Zipf => DISTRIBUTION,
        Setting::Writes if is_one_traffic => return of_keys("operations"),
        Setting::Writes => OPERATIONS,
        // A simulation also warms up at this rate, which costs it no time.
        Setting::Rate
            if is_one_traffic
                && (changes.is_simulated || changes.origin == Origin::Keys)
                && has_rate_of_keys(tree) =>
        {
            return of_keys(Dimension::RATE);
        }
        Setting::Rate => Dimension::RATE,
        Setting::Targets => Dimension::TARGET,
        Setting::Clients => Dimension::CLIENTS,
        Setting::Pipeline => Dimension::PIPELINE,
        Setting::Duration => "for",
        Setting::Speed => "phases.replay.speed",
        Setting::Repeat => "repeat",
        Setting::Seed => "seed",
        Setting::KeyPrefix => "key_prefix",
        Setting::Path | Setting::LastPath => &edit.path,
    };
    Ok(name.to_owned())
}

/// A size in bytes stays with the directive `maxmemory` if the workload has that, because it is for each node of a cluster.
fn prepare_capacity(edit: &Edit, tree: &mut Node, origin: Origin) -> &'static str {
    let is_bytes = |text: &String| matches!(quantity::capacity(text), Ok(Capacity::Bytes(_)));
    let has_directive =
        find_key(tree, &[MAXMEMORY]).is_some() || origin == Origin::Trace && edit.values.len() > 1;
    if has_directive && edit.values.iter().all(is_bytes) {
        return MAXMEMORY;
    }
    if let Some(Content::Map(kinds)) =
        child(tree, Dimension::TARGET).map(|target| &mut target.content)
    {
        kinds
            .iter_mut()
            .for_each(|(_, settings)| paths::remove(settings, MAXMEMORY));
    }
    if let Some(compared) = child(tree, COMPARE) {
        paths::remove(compared, MAXMEMORY);
    }
    Dimension::CAPACITY
}

/// Makes the embedded server a cluster, which has no virtual clock.
fn prepare_cluster(span: Span, tree: &mut Node) -> Result<&'static str, String> {
    let (kind, settings) = target_settings(tree, span).ok_or(
        "cachebench does not start this server, so it cannot choose the number of its masters",
    )?;
    match kind.text() {
        Some("embedded") => {
            *kind = Node::scalar(span, "embedded-cluster");
            paths::remove(settings, "clock");
            paths::remove(settings, "nominal_rate");
        }
        Some("spawn") => put(
            settings,
            MASTERS,
            Node::scalar(span, crate::target_url::MASTERS.to_string()),
        ),
        _ => {}
    }
    Ok(MASTERS)
}

/// The form in a workload of a value that was typed for `setting`.
fn in_workload(
    setting: Setting,
    typed: &Node,
    tree: &Node,
    origin: Origin,
) -> Result<Node, String> {
    let scalar = |text: String| Node::scalar(typed.span, text);
    let map = |key: &str, value: Node| map_of(scalar(key.to_owned()), value);
    let text = typed.text().unwrap_or_default();
    Ok(match setting {
        Setting::Policy if origin == Origin::Trace => scalar(directives::with_scope(text)),
        Setting::MemoryLike if text.eq_ignore_ascii_case("embedded") => scalar("none".to_owned()),
        Setting::Zipf if quantity::number(text)? == 0.0 => scalar("uniform".to_owned()),
        Setting::Zipf => map("zipfian", typed.clone()),
        Setting::KeySize => scalar(key_name(quantity::count(text)?, tree)?),
        Setting::Writes => {
            let percent = 100.0 * quantity::Fraction::from_text(text)?.0;
            let mut shares = Node::empty(typed.span);
            for (request, percent) in [("read", 100.0 - percent), ("write", percent)] {
                if percent > 0.0 {
                    put(
                        &mut shares,
                        request,
                        scalar(format!("{}%", (percent * 1e6).round() / 1e6)),
                    );
                }
            }
            shares
        }
        _ => typed.clone(),
    })
}

/// The template for key names of so many `bytes`.
fn key_name(bytes: u64, tree: &Node) -> Result<String, String> {
    let keys = field(tree, "keys");
    let of_space = spaces_with_settings(tree)
        .first()
        .and_then(|name| field(keys?, name));
    let count = of_space
        .or(keys)
        .and_then(|keys| field(keys, "count").unwrap_or(keys).text());
    let count = count
        .and_then(|text| quantity::count(text).ok())
        .unwrap_or(1);
    let digits = count.saturating_sub(1).to_string().len() as u64;
    if bytes < digits {
        return Err(format!(
            "the numbers of so many keys have {digits} digits; write at least {digits}"
        ));
    }
    Ok(format!("{{i:0{bytes}}}"))
}

/// Writes the only value of an option.
fn write_one(setting: Setting, name: &str, node: &Node, tree: &mut Node) -> Result<(), String> {
    match setting {
        // The option replaces the whole entry, because a `tolerance` or `scale` in the file was chosen for the file's capacity.
        Setting::Capacity => put(tree, name, node.clone()),
        Setting::Policy => put(tree, "policy", node.clone()),
        Setting::MemoryLike | Setting::Masters => {
            let (_, settings) = target_settings(tree, node.span)
                .ok_or("a running server counts its own memory; leave this option out")?;
            put(settings, name, node.clone());
        }
        Setting::Ttl if !ttl::has_patterns(node) => write_ttl_of_keys(node, tree)?,
        Setting::Clients => write_clients(node, tree),
        Setting::Duration | Setting::Rate if !name.starts_with(Dimension::OF_KEYS) => {
            paths::set_in_measured_phases(tree, name, node)?
        }
        Setting::Speed | Setting::Repeat | Setting::Seed | Setting::KeyPrefix => {
            paths::set(tree, name, node.clone(), node.span)?
        }
        _ => write_compared(name, node, tree)?,
    }
    Ok(())
}

/// Writes one value of the entry `name` of `compare`, unless that is `target`.
pub(crate) fn write_compared(name: &str, node: &Node, tree: &mut Node) -> Result<(), String> {
    match name {
        Dimension::CAPACITY => write_capacity(node, tree),
        Dimension::VALUES => {
            write_values(node, tree);
            Ok(())
        }
        Dimension::RATE => write_rate(node, tree),
        Dimension::TTL if ttl::has_patterns(node) => ttl_patterns::write(node, tree),
        Dimension::TTL => write_ttl(node, tree),
        DISTRIBUTION => write_distribution(node, tree),
        OPERATIONS => write_operations(node, tree),
        path if path.starts_with(Dimension::OF_KEYS) => write_in_space(path, node, tree),
        name => paths::set_in_every_phase(tree, name, node),
    }
}

/// A search keeps its default for the pipeline only if it has no `clients`, so the check gives it those of the option.
fn write_clients(node: &Node, tree: &mut Node) {
    let has_application = has_application(tree);
    for (_, settings) in phases_with(tree, Dimension::CLIENTS) {
        let is_search =
            field(settings, Dimension::RATE).is_some_and(|rate| field(rate, "highest").is_some());
        let has_connections = [Dimension::CLIENTS, Dimension::PIPELINE]
            .iter()
            .any(|key| field(settings, key).is_some());
        if !is_search || has_connections || has_application {
            put(settings, Dimension::CLIENTS, node.clone());
        }
    }
}

fn write_in_space(path: &str, node: &Node, tree: &mut Node) -> Result<(), String> {
    let known = spaces(tree);
    match path.trim_start_matches(Dimension::OF_KEYS).split_once('.') {
        Some((space, _))
            if !known.iter().any(|name| name == space) && ttl_patterns::in_path(path).is_none() =>
        {
            Err(words::unknown("key space", space, &known))
        }
        _ => ttl_patterns::set(tree, path, node.clone(), node.span),
    }
}

/// A number of keys keeps the `tolerance` of the workload.
pub(crate) fn write_capacity(node: &Node, tree: &mut Node) -> Result<(), String> {
    let with_unit = |unit| map_of(Node::scalar(node.span, unit), node.clone());
    let mut capacity = match node.text().filter(|text| *text != "as_configured") {
        Some(text) if matches!(quantity::capacity(text)?, Capacity::Keys(_)) => with_unit("keys"),
        Some(_) => with_unit("bytes"),
        None => node.clone(),
    };
    if field(&capacity, "keys").is_some() {
        inherit(
            &mut capacity,
            field(tree, Dimension::CAPACITY),
            &["tolerance"],
        );
    }
    put(tree, Dimension::CAPACITY, capacity);
    Ok(())
}

/// A size keeps what the workload says about the contents of its values. The key spaces get it if it would otherwise reach no key.
fn write_values(node: &Node, tree: &mut Node) {
    let write = |owner: &mut Node| {
        let mut values = node.clone();
        if node.text().is_some() {
            values = map_of(Node::scalar(node.span, "fixed"), values);
            inherit(
                &mut values,
                field(owner, Dimension::VALUES),
                &["contents", "verify", "new_each_write"],
            );
        }
        put(owner, Dimension::VALUES, values);
    };
    if has_values_in_each_space(tree) {
        each_space(tree).for_each(write);
    } else {
        write(tree);
    }
}

/// Whether the `values` of the workload itself apply to no key.
pub(crate) fn has_values_in_each_space(tree: &Node) -> bool {
    let spaces = spaces_with_settings(tree);
    let own = |name: &String| field(field(field(tree, "keys")?, name)?, Dimension::VALUES);
    !spaces.is_empty()
        && spaces.iter().all(|name| own(name).is_some())
        && !has_phase(tree, "replay")
}

/// The rate is for the phases that have one. Without such phases, it is for all but those that prepare the cache.
fn write_rate(node: &Node, tree: &mut Node) -> Result<(), String> {
    let mut phases = phases_with(tree, Dimension::RATE);
    let rank = |(kind, settings): &(String, &mut Node)| match field(settings, Dimension::RATE) {
        _ if paths::is_warm_up(settings) => 0,
        Some(_) => 3,
        None if kind == "save" => 1,
        None => 2,
    };
    let highest = phases.iter().map(rank).max();
    let highest = highest.ok_or(
        "no phase of the workload has a `rate`; to change the pace of a replay, use its `speed`",
    )?;
    phases.retain(|phase| rank(phase) == highest);
    for (_, settings) in phases {
        put(settings, Dimension::RATE, node.clone());
    }
    Ok(())
}

/// Gives the keys one TTL in place of those of the phases. Only a replay needs its own.
pub(crate) fn write_ttl_of_keys(node: &Node, tree: &mut Node) -> Result<(), String> {
    if has_application(tree) {
        return write_ttl(node, tree);
    }
    let phases = phases_with(tree, "for");
    let has_own_keys = phases.iter().any(|(kind, _)| kind != "replay");
    for (kind, settings) in phases {
        paths::remove(settings, Dimension::TTL);
        if kind == "replay" {
            put(settings, Dimension::TTL, node.clone());
        }
    }
    if has_own_keys && spaces_with_settings(tree).is_empty() {
        return paths::set(tree, "keys.ttl", node.clone(), node.span);
    }
    each_space(tree).for_each(|space| put(space, Dimension::TTL, node.clone()));
    Ok(())
}

/// An application and the key spaces of `traffic` phases have their own `ttl`.
fn write_ttl(node: &Node, tree: &mut Node) -> Result<(), String> {
    if has_application(tree) {
        return paths::set(tree, "application.ttl", node.clone(), node.span);
    }
    let has_traffic = has_phase(tree, "traffic");
    if has_traffic {
        each_space(tree).for_each(|space| put(space, Dimension::TTL, node.clone()));
    }
    let in_phases = paths::set_in_every_phase(tree, Dimension::TTL, node);
    if has_traffic { Ok(()) } else { in_phases }
}

/// The distribution replaces those by which keys are drawn at random. Without any, it is for the phases that read.
fn write_distribution(node: &Node, tree: &mut Node) -> Result<(), String> {
    let mut count = write_in_traffic("distribution", node, tree, |space| {
        field(space, "count").is_some()
    });
    let random = |settings: &Node| {
        let is_random = |key: &&str| {
            field(settings, key)
                .and_then(paths::kind_of)
                .is_some_and(is_random_distribution)
        };
        ["keys", "order"].into_iter().find(is_random)
    };
    let phases = phases_with(tree, "order");
    let has_random = phases
        .iter()
        .any(|(_, settings)| random(settings).is_some());
    for (kind, settings) in phases {
        let reads = ["mix", "read"].contains(&kind.as_str());
        let has_range = field(settings, "keys")
            .is_some_and(|keys| keys.text().is_some_and(|text| text != "sequential"));
        let unset = if has_range || field(settings, "order").is_some() {
            "order"
        } else {
            "keys"
        };
        let Some(key) = random(settings).or((reads && !has_random).then_some(unset)) else {
            continue;
        };
        let mut distribution = node.clone();
        let old =
            field(settings, key).and_then(|old| field(field(old, paths::kind_of(old)?)?, "range"));
        if let (Some(range), Some(kind)) = (old, paths::kind_of(node)) {
            paths::set(
                &mut distribution,
                &format!("{kind}.range"),
                range.clone(),
                node.span,
            )?;
        }
        put(settings, key, distribution);
        count += 1;
    }
    if count == 0 {
        return Err(
            "no phase of the workload draws its keys; add a `mix` phase, or leave this out"
                .to_owned(),
        );
    }
    Ok(())
}

fn is_random_distribution(name: &str) -> bool {
    name == "popularity" || name != "sequential" && Distribution::NAMES.contains(&name)
}

/// `node` has the shares of `read` and `write`. They replace those of the `mix` phases that send only `get` and `set`.
fn write_operations(node: &Node, tree: &mut Node) -> Result<(), String> {
    let mut count = write_in_traffic("operations", node, tree, |space| {
        field(space, "classes").is_none()
    });
    let mut commands = Node::empty(node.span);
    for (request, command) in [("read", "get"), ("write", "set")] {
        if let Some(share) = field(node, request) {
            put(&mut commands, command, share.clone());
        }
    }
    let is_plain = |operations: &Node| match &operations.content {
        Content::Map(entries) => entries.iter().all(|(name, share)| {
            matches!(name.text(), Some("get" | "set")) && share.text().is_some()
        }),
        _ => matches!(operations.text(), Some("get" | "set")),
    };
    for (kind, settings) in phases_with(tree, "operations") {
        if kind == "mix" && field(settings, "operations").is_none_or(is_plain) {
            put(settings, "operations", commands.clone());
            count += 1;
        }
    }
    if count == 0 {
        return Err("no `mix` phase sends only `get` and `set`; change the shares with --set phases.NAME.operations=…".to_owned());
    }
    Ok(())
}

/// Sets `key` in the key spaces that `traffic` phases send and that are `fitting`. Returns their number.
fn write_in_traffic(
    key: &str,
    node: &Node,
    tree: &mut Node,
    is_fitting: fn(&Node) -> bool,
) -> usize {
    let has_traffic = has_phase(tree, "traffic");
    let spaces = each_space(tree).filter(|space| has_traffic && is_fitting(space));
    spaces.map(|space| put(space, key, node.clone())).count()
}

/// Copies those of the `keys` from `written` that `node` lacks.
fn inherit(node: &mut Node, written: Option<&Node>, keys: &[&str]) {
    for key in keys {
        if let (None, Some(value)) = (field(node, key), written.and_then(|one| field(one, key))) {
            put(node, key, value.clone());
        }
    }
}

pub(crate) fn map_of(key: Node, value: Node) -> Node {
    Node::new(value.span, Content::Map(vec![(key, value)]))
}

fn entries(node: Option<&Node>) -> &[(Node, Node)] {
    node.map_or(&[], Node::entries)
}

/// The names of the key spaces in a workload, or of its settings of `keys` if it has no spaces.
pub(crate) fn spaces(tree: &Node) -> Vec<String> {
    let names = entries(field(tree, "keys")).iter();
    names
        .filter_map(|(name, _)| Some(name.text()?.to_owned()))
        .collect()
}

/// The names of the key spaces; empty if the workload has keys of one kind.
pub(crate) fn spaces_with_settings(tree: &Node) -> Vec<String> {
    let first = entries(field(tree, "keys")).first();
    if first.is_some_and(crate::syntax::is_key_space) {
        spaces(tree)
    } else {
        Vec::new()
    }
}

fn each_space(tree: &mut Node) -> impl Iterator<Item = &mut Node> {
    let count = spaces_with_settings(tree).len();
    let entries = match child(tree, "keys").map(|keys| &mut keys.content) {
        Some(Content::Map(entries)) => entries.as_mut_slice(),
        _ => &mut [],
    };
    entries.iter_mut().take(count).map(|(_, space)| space)
}

/// Whether the `rate` of the only key space decides how many requests are sent.
fn has_rate_of_keys(tree: &mut Node) -> bool {
    let is_counted = each_space(tree)
        .all(|space| field(space, "new").is_none() && field(space, "classes").is_none());
    let phases = phases_with(tree, Dimension::RATE);
    is_counted
        && phases
            .iter()
            .all(|(kind, settings)| kind == "traffic" && field(settings, Dimension::RATE).is_none())
}

fn has_application(tree: &Node) -> bool {
    field(tree, "application").is_some() || field(tree, "origin").is_some()
}

fn has_phase(tree: &Node, wanted: &str) -> bool {
    phases_with(&mut tree.clone(), "for")
        .iter()
        .any(|(kind, _)| kind == wanted)
}

/// Whether `compare` has an entry for the setting `name`.
pub(super) fn compares(tree: &Node, name: &str) -> bool {
    entries(field(tree, COMPARE)).iter().any(|(key, values)| {
        let key = full_name(key.text().unwrap_or_default());
        values.content != Content::Nothing
            && (key.eq_ignore_ascii_case(name) || name_of_entry(key, &[]).as_deref() == Some(name))
    })
}

/// The value with which `tree` gives a setting of the whole workload or of its target.
pub(super) fn find(tree: &Node, setting: Setting) -> Option<&Node> {
    match setting {
        Setting::Values => find_key(tree, &[Dimension::VALUES]),
        _ => find_key(tree, stages::rival_keys(setting)),
    }
}

/// Looks for one of the `keys` in `node`, and below its keys unless these describe the load.
fn find_key<'a>(node: &'a Node, keys: &[&str]) -> Option<&'a Node> {
    let in_entry = |(key, value): &'a (Node, Node)| match key.text()?.to_ascii_lowercase().as_str()
    {
        key if keys.contains(&key) => Some(value).filter(|value| value.content != Content::Nothing),
        "keys" | "phases" | "expect" => None,
        _ => find_key(value, keys),
    };
    match &node.content {
        Content::Map(entries) => entries.iter().find_map(in_entry),
        Content::List(items) => items.iter().find_map(|item| find_key(item, keys)),
        Content::Scalar(_) | Content::Nothing => None,
    }
}

/// The server of the workload, or the one that the command line `names`; `None` if it is invalid.
pub(super) fn target(tree: &Node, named: Option<&str>) -> Option<Target> {
    let unwritten = Node::scalar(tree.span, named.unwrap_or(Target::EMBEDDED));
    target_in(
        field(tree, Dimension::TARGET)
            .filter(|_| named.is_none())
            .unwrap_or(&unwritten),
    )
}

pub(super) fn is_memcached(target: &Target) -> bool {
    matches!(target, Target::Spawn { program } if memcached_options::is_program(program))
}

/// Writes the target in full, and returns its kind and its settings; `None` unless cachebench starts it.
fn target_settings(tree: &mut Node, span: Span) -> Option<(&mut Node, &mut Node)> {
    if field(tree, Dimension::TARGET).is_none() {
        put(
            tree,
            Dimension::TARGET,
            Node::scalar(span, Target::EMBEDDED),
        );
    }
    let target = child(tree, Dimension::TARGET)?;
    if let Some(text) = target.text() {
        let (kind, program) = text.split_once(':').unwrap_or((text, ""));
        let settings = if program.is_empty() {
            Node::empty(target.span)
        } else {
            Node::scalar(target.span, program)
        };
        ["embedded", "embedded-cluster", "spawn"]
            .contains(&kind)
            .then_some(())?;
        *target = map_of(Node::scalar(target.span, kind), settings);
    }
    let Content::Map(entries) = &mut target.content else {
        return None;
    };
    let (kind, settings) = entries
        .first_mut()
        .filter(|(kind, _)| kind.text() != Some("endpoint"))?;
    if settings.text().is_some() {
        *settings = map_of(Node::scalar(settings.span, "program"), settings.clone());
    }
    Some((kind, settings))
}
