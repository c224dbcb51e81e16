//! Where each setting stands in the tree of a workload. An option and the entry of `compare` for the same setting both write it from here.

use crate::changes::{Edit, Setting};
use crate::compared::name_of_entry;
use crate::directives::{POLICY, full_name};
use crate::from_yaml::FromText as _;
use crate::paths::{self, child, field, phases_with, put};
use crate::problem::Span;
use crate::quantity;
use crate::syntax::Distribution;
use crate::yaml::{Content, Node};
use crate::{ttl, ttl_patterns};
use cachebench_model::plan::Dimension;
use cachebench_model::plan::{Capacity, MEMORY_LIKE, Target};
use cachebench_support::words;

pub(crate) const COMPARE: &str = "compare";
pub(crate) const MAXMEMORY: &str = "maxmemory";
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

/// Writes an option whose values are `node`. The first value of a list is written as it would be alone, so that the others reach the
/// same places.
pub(super) fn write(
    edit: &Edit,
    node: &Node,
    tree: &mut Node,
    is_simulated: bool,
) -> Result<(), String> {
    let span = node.span;
    let name = name_in_compare(edit.setting, tree, is_simulated)?;
    let typed = match &node.content {
        Content::List(items) if edit.values.len() > 1 => items.as_slice(),
        _ => std::slice::from_ref(node),
    };
    let nodes = typed
        .iter()
        .map(|node| in_workload(edit.setting, node, tree));
    let nodes = nodes.collect::<Result<Vec<Node>, String>>()?;
    if edit.setting == Setting::Masters {
        make_cluster(span, tree, is_simulated)?;
    }
    let is_compared = nodes.len() > 1 || stays_compared(edit.setting, &name, tree);
    // `compare` alone gives these settings their place.
    let is_placed = is_compared
        && matches!(
            edit.setting,
            Setting::Policy | Setting::MemoryLike | Setting::Targets
        );
    if let Some(first) = nodes.first()
        && !is_placed
    {
        write_one(edit.setting, &name, first, tree)?;
    }
    if !is_compared {
        return Ok(());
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
    let key = compared_key(tree, &name).unwrap_or(name);
    paths::set_compared(tree, &key, Node { span, content })
}

/// Whether a single value is an entry of `compare` too. Expectations name the labels of the file's entries.
fn stays_compared(setting: Setting, name: &str, tree: &Node) -> bool {
    let other = match setting {
        Setting::Capacity => MAXMEMORY,
        // The check then refuses each compared target that cannot be a cluster.
        Setting::Masters => Dimension::TARGET,
        _ => name,
    };
    compared_key(tree, name)
        .or(compared_key(tree, other))
        .is_some()
}

fn name_in_compare(
    setting: Setting,
    tree: &mut Node,
    is_simulated: bool,
) -> Result<String, String> {
    let spaces = spaces_with_settings(tree);
    let of_keys = |key: &str| match spaces.as_slice() {
        [] => Ok(format!("keys.{key}")),
        [only] => Ok(format!("keys.{only}.{key}")),
        [first, ..] => Err(format!(
            "the workload has several key spaces; name one, as in --set keys.{first}.{key}=…"
        )),
    };
    let is_one_traffic = spaces.len() == 1 && has_phase(tree, "traffic");
    let name = match setting {
        Setting::Capacity => Dimension::CAPACITY,
        Setting::Policy => POLICY,
        Setting::MemoryLike => MEMORY_LIKE,
        Setting::Masters => MASTERS,
        Setting::Keys => return of_keys("count"),
        Setting::KeySize => return of_keys("name"),
        Setting::Type => return of_keys("type"),
        Setting::Elements => return of_keys("elements"),
        Setting::Ttl => Dimension::TTL,
        Setting::Values => Dimension::VALUES,
        Setting::Zipf if is_one_traffic => return of_keys("distribution"),
        Setting::Zipf => DISTRIBUTION,
        Setting::Writes if is_one_traffic => return of_keys("operations"),
        Setting::Writes => OPERATIONS,
        // A simulation also warms up at this rate, which costs it no time.
        Setting::Rate
            if is_one_traffic && (is_simulated || lacks_rate(tree)) && has_rate_of_keys(tree) =>
        {
            return of_keys(Dimension::RATE);
        }
        Setting::Rate => Dimension::RATE,
        Setting::Targets => Dimension::TARGET,
        Setting::Clients => Dimension::CLIENTS,
        Setting::Pipeline => Dimension::PIPELINE,
        Setting::Duration => "for",
        Setting::Speed => "speed",
        Setting::Repeat => "repeat",
        Setting::Seed => "seed",
        Setting::KeyPrefix => "key_prefix",
        Setting::Path => "",
    };
    Ok(name.to_owned())
}

/// Makes the server that cachebench starts a cluster.
fn make_cluster(span: Span, tree: &mut Node, is_simulated: bool) -> Result<(), String> {
    let (kind, settings) = target_settings(tree, span).ok_or(
        "cachebench does not start this server, so it cannot choose the number of its masters",
    )?;
    if kind.text() != Some(Target::EMBEDDED) {
        return Ok(());
    }
    *kind = Node::scalar(kind.span, "embedded-cluster");
    // A simulation has a clock of its own. For a run, the check refuses the virtual one.
    if is_simulated || field(settings, "clock").and_then(Node::text) == Some("real") {
        paths::remove(settings, "clock");
    }
    Ok(())
}

/// The form in a workload of a value that was typed for `setting`.
fn in_workload(setting: Setting, typed: &Node, tree: &Node) -> Result<Node, String> {
    let scalar = |text: String| Node::scalar(typed.span, text);
    let map = |key: &str, value: Node| map_of(scalar(key.to_owned()), value);
    let text = typed.text().unwrap_or_default();
    Ok(match setting {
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

/// Writes one value of an option.
fn write_one(setting: Setting, name: &str, node: &Node, tree: &mut Node) -> Result<(), String> {
    match setting {
        Setting::Policy => put(tree, "policy", node.clone()),
        Setting::MemoryLike | Setting::Masters => {
            let (_, settings) = target_settings(tree, node.span)
                .ok_or("a running server counts its own memory; leave this option out")?;
            put(settings, name, node.clone());
        }
        Setting::Duration | Setting::Rate if !name.starts_with(Dimension::OF_KEYS) => {
            paths::set_in_measured_phases(tree, name, node)?
        }
        Setting::Speed => write_speed(node, tree)?,
        Setting::Repeat | Setting::Seed | Setting::KeyPrefix => put(tree, name, node.clone()),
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
        Dimension::TTL
            if field(tree, "application")
                .or(field(tree, "origin"))
                .is_some() =>
        {
            paths::set(tree, "application.ttl", node.clone(), node.span)
        }
        Dimension::TTL if ttl::has_patterns(node) => ttl_patterns::write(node, tree),
        Dimension::TTL => write_ttl(node, tree),
        DISTRIBUTION => write_distribution(node, tree),
        OPERATIONS => write_operations(node, tree),
        path if path.starts_with(Dimension::OF_KEYS) => write_in_space(path, node, tree),
        name => paths::set_in_every_phase(tree, name, node),
    }
}

fn write_speed(node: &Node, tree: &mut Node) -> Result<(), String> {
    let mut replays = phases_with(tree, "speed");
    replays.retain(|(kind, _)| kind == "replay");
    if replays.is_empty() {
        return Err("the workload replays no trace; to pace its phases, write --rate".to_owned());
    }
    for (_, settings) in replays {
        put(settings, "speed", node.clone());
    }
    Ok(())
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

/// A compared rate is for the measured phases that have one, or else for all of them.
fn write_rate(node: &Node, tree: &mut Node) -> Result<(), String> {
    let mut phases = paths::measured_phases(tree, Dimension::RATE)?;
    let has_rate = |(_, settings): &(String, &mut Node)| field(settings, Dimension::RATE).is_some();
    if phases.iter().any(has_rate) {
        phases.retain(has_rate);
    }
    for (_, settings) in phases {
        put(settings, Dimension::RATE, node.clone());
    }
    Ok(())
}

/// Gives the keys one TTL in place of those of the phases. An application and a replay have their own.
pub(crate) fn write_ttl(node: &Node, tree: &mut Node) -> Result<(), String> {
    if has_application(tree) {
        return paths::set(tree, "application.ttl", node.clone(), node.span);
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

fn lacks_rate(tree: &mut Node) -> bool {
    each_space(tree).all(|space| field(space, Dimension::RATE).is_none())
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

pub(crate) fn has_application(tree: &Node) -> bool {
    field(tree, "application").is_some() || field(tree, "origin").is_some()
}

fn has_phase(tree: &Node, wanted: &str) -> bool {
    phases_with(&mut tree.clone(), "for")
        .iter()
        .any(|(kind, _)| kind == wanted)
}

/// The key with which `compare` has the setting `name`.
fn compared_key(tree: &Node, name: &str) -> Option<String> {
    let spaces = spaces(tree);
    let mut keys = entries(field(tree, COMPARE))
        .iter()
        .filter_map(|(key, _)| key.text());
    let key = keys.find(|key| {
        full_name(key).eq_ignore_ascii_case(name)
            || name_of_entry(key, &spaces).as_deref() == Some(name)
    });
    key.map(str::to_owned)
}

/// Writes the target in full, and returns its kind and its settings; `None` unless cachebench starts it.
pub(crate) fn target_settings(tree: &mut Node, span: Span) -> Option<(&mut Node, &mut Node)> {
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
        if !["embedded", "embedded-cluster", "spawn"].contains(&kind) {
            return None;
        }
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
