//! Finds and sets values in the YAML tree of a workload by their paths, as `--set PATH=VALUE` does. A
//! path consists of keys and list indices, separated by dots: `keys.count=1M`, `phases.1.mix.rate=10k/s`. A phase can
//! be given by its kind or its name instead of its index, as in `phases.mix.rate`, and `*` stands for every phase that
//! accepts the key. Missing keys are added.

use super::directives::full_name;
use super::from_yaml::FromText as _;
use super::problem::Span;
use super::quantity::WarmUp;
use super::yaml::{Content, Node};
use cachebench_support::words;

/// The path prefix that overrides a setting in every phase.
const EVERY_PHASE: &str = "phases.*.";

/// The path prefix that overrides a setting in every phase except those that warm up or fill the cache.
const MEASURED_PHASES: &str = "phases.(measured).";

/// Sets the value at `path` below `node` in the YAML tree. New keys get the position `span`.
///
/// # Errors
///
/// The error is a message for the user. It says which part of the path does not exist.
pub(super) fn set(node: &mut Node, path: &str, value: Node, span: Span) -> Result<(), String> {
    if let Some(key) = path.strip_prefix(EVERY_PHASE) {
        return set_in_every_phase(node, key, &value);
    }
    if let Some(key) = path.strip_prefix(MEASURED_PHASES) {
        return set_in_measured_phases(node, key, &value);
    }
    if matches!(path, "rate" | "for" | "clients" | "pipeline") {
        return Err(format!(
            "`{path}` is a setting of phases; its path is `phases.NAME.{path}`, or `{EVERY_PHASE}{path}` for all phases"
        ));
    }
    let mut here = node;
    let mut walked: Vec<&str> = Vec::new();
    for step in path.split('.') {
        if step.is_empty() {
            return Err(format!(
                "the path `{path}` has two dots in a row or a dot at one end; write keys and list indices with single dots between them"
            ));
        }
        here = descend(here, step, &walked.join("."), span)?;
        walked.push(step);
    }
    *here = value;
    Ok(())
}

/// Sets `key` in every phase of the workload `tree` that accepts it.
///
/// # Errors
///
/// A message for the user if there is no such phase.
pub(super) fn set_in_every_phase(tree: &mut Node, key: &str, value: &Node) -> Result<(), String> {
    let phases = phases_with(tree, key);
    if phases.is_empty() {
        return Err(format!(
            "no phase of the workload accepts `{key}`; remove it, or add a phase that does"
        ));
    }
    for (_, settings) in phases {
        put(settings, key, value.clone());
    }
    Ok(())
}

/// The phases that a setting `key` for the measured ones reaches. A `save` counts only if there are no others.
pub(super) fn measured_phases<'a>(
    tree: &'a mut Node,
    key: &str,
) -> Result<Vec<(String, &'a mut Node)>, String> {
    let mut phases = phases_with(tree, "for");
    phases.retain(|(_, settings)| !is_warm_up(settings));
    if phases.iter().any(|(kind, _)| kind != "save") {
        phases.retain(|(kind, _)| kind != "save");
    }
    if phases.is_empty() {
        return Err(
            "the workload has no measured phase; remove this option, or a `warm_up`".to_owned(),
        );
    }
    if key == "rate" {
        phases.retain(|(kind, _)| kind != "replay");
    }
    if phases.is_empty() {
        return Err("a replay has no rate; change its `speed` instead. To predict a cache at today's rate, use `cachebench plan \
                    FILE --traffic 1x --rate RATE`".to_owned());
    }
    Ok(phases)
}

pub(super) fn set_in_measured_phases(
    tree: &mut Node,
    key: &str,
    value: &Node,
) -> Result<(), String> {
    for (_, settings) in measured_phases(tree, key)? {
        if key == "for" {
            // The phase would end with whichever comes first.
            remove(settings, "count");
        }
        put(settings, key, value.clone());
    }
    Ok(())
}

/// Removes the setting or the item of a list at `path`. `span` is the position of the option that asks for that.
pub(super) fn remove_at(tree: &mut Node, path: &str, span: Span) -> Result<(), String> {
    let before = tree.value_spans().len();
    // No text has this position, so the mark differs from each empty value that is there already.
    let mark = Node::empty(Span {
        start: usize::MAX,
        ..span
    });
    set(tree, path, mark.clone(), span)?;
    remove_marked(tree, &mark);
    if tree.value_spans().len() == before {
        return Err(format!(
            "the workload has no `{path}` to remove; --print-workload shows its settings"
        ));
    }
    Ok(())
}

fn remove_marked(node: &mut Node, mark: &Node) {
    match &mut node.content {
        Content::Map(entries) => {
            entries.retain(|(_, value)| value != mark);
            for (_, value) in entries {
                remove_marked(value, mark);
            }
        }
        Content::List(items) => {
            items.retain(|item| {
                item != mark && !matches!(item.entries(), [(_, settings)] if settings == mark)
            });
            for item in items {
                remove_marked(item, mark);
            }
        }
        Content::Scalar(_) | Content::Nothing => {}
    }
}

/// The path of the setting whose key or value is at `span`, as `--set` takes it.
pub(super) fn path_to(node: &Node, span: Span) -> Option<String> {
    if let Content::List(items) = &node.content {
        return items
            .iter()
            .enumerate()
            .find_map(|(index, item)| Some(format!("{index}.{}", path_to(item, span)?)));
    }
    node.entries().iter().find_map(|(key, value)| {
        let name = key.text()?;
        let below = path_to(value, span).map(|path| format!("{name}.{path}"));
        below.or((key.span == span || value.span == span).then(|| name.to_owned()))
    })
}

/// Whether a phase with these `settings` is a warm-up.
fn is_warm_up(settings: &Node) -> bool {
    settings.entries().iter().any(|(key, value)| {
        key.text() == Some("warm_up")
            && matches!(
                value.text().map(WarmUp::from_text),
                Some(Ok(WarmUp::Yes | WarmUp::Auto))
            )
    })
}

/// The kind and the settings of each phase of the workload `tree` that sends requests and accepts `key`.
pub(super) fn phases_with<'a>(tree: &'a mut Node, key: &str) -> Vec<(String, &'a mut Node)> {
    let mut phases = child(tree, "phases").map(phases_in).unwrap_or_default();
    phases.retain(|(kind, _)| match (kind.as_str(), key) {
        ("replay", "rate") | ("fan_out" | "traffic", "ttl") => false,
        (kind, _) => kind != "pause" && kind != "setup",
    });
    phases
}

fn phases_in(list: &mut Node) -> Vec<(String, &mut Node)> {
    let (mut phases, span) = (Vec::new(), list.span);
    let Content::List(items) = &mut list.content else {
        return phases;
    };
    for item in items {
        let kind = kind_of(item).unwrap_or_default().to_owned();
        match (kind.as_str(), below_its_kind(item, span)) {
            (_, None) => {}
            ("parallel", Some(inner)) => phases.extend(phases_in(inner)),
            (_, Some(settings)) => phases.push((kind, settings)),
        }
    }
    phases
}

/// The value of `key` in a YAML map.
pub(super) fn child<'a>(node: &'a mut Node, key: &str) -> Option<&'a mut Node> {
    let Content::Map(entries) = &mut node.content else {
        return None;
    };
    let entry = entries
        .iter_mut()
        .find(|(name, _)| name.text() == Some(key));
    entry.map(|(_, value)| value)
}

/// Like [`child`], for reading.
pub(super) fn field<'a>(node: &'a Node, key: &str) -> Option<&'a Node> {
    let mut entries = node.entries().iter();
    let entry = entries.find(|(name, _)| name.text() == Some(key));
    entry.map(|(_, value)| value)
}

pub(super) fn remove(node: &mut Node, key: &str) {
    if let Content::Map(entries) = &mut node.content {
        entries.retain(|(name, _)| name.text() != Some(key));
    }
}

/// Sets the entry `name` of `compare`. Unlike a step of a path, it can contain dots.
pub(super) fn set_compared(tree: &mut Node, name: &str, values: Node) -> Result<(), String> {
    put(descend(tree, "compare", "", values.span)?, name, values);
    Ok(())
}

/// Sets `key` in a YAML map. Other nodes stay as they are, and the check reports them.
pub(super) fn put(node: &mut Node, key: &str, value: Node) {
    let span = value.span;
    open(node, key, span);
    if let Content::Map(entries) = &mut node.content {
        *entry(entries, key, span) = value;
    }
}

/// The child of the YAML node `node` to which one `step` of a path leads, such as `mix` in `phases.mix.rate`. `walked`
/// is the path of `node`, for error messages.
fn descend<'a>(
    node: &'a mut Node,
    step: &str,
    walked: &str,
    span: Span,
) -> Result<&'a mut Node, String> {
    if let Some(in_full) = super::short_forms::at_path(walked, node) {
        *node = in_full;
    }
    open(node, step, span);
    match &mut node.content {
        Content::Map(entries) => Ok(entry(entries, step, span)),
        Content::List(items) => {
            let index = index_of(items, step).ok_or_else(|| no_such_item(items, step, walked))?;
            let item = &mut items[index];
            let entered = if step.parse::<usize>().is_ok() {
                Some(item)
            } else {
                below_its_kind(item, span)
            };
            entered.ok_or_else(|| {
                format!(
                    "the item `{step}` of `{walked}` has no settings; set the whole list `{walked}`"
                )
            })
        }
        Content::Scalar(text) => Err(format!(
            "`{walked}` is the text `{text}`, which has no key `{step}`; set `{walked}` as a whole, as in --set {walked}=VALUE"
        )),
        Content::Nothing => Err(format!("`{walked}` has no value and no key `{step}`")),
    }
}

/// The settings of an item in a YAML list, such as `mix: { … }`. If the item is only a word such as `mix`, it gets
/// empty settings.
fn below_its_kind(item: &mut Node, span: Span) -> Option<&mut Node> {
    if let Some(kind) = item.text().map(str::to_owned) {
        open(item, &kind, span);
    }
    match &mut item.content {
        Content::Map(entries) => entries.first_mut().map(|(_, below)| below),
        _ => None,
    }
}

/// Turns a YAML node without keys into a map, so that a path can continue below it. An empty value becomes an empty
/// map, and a word such as `embedded` becomes `embedded: {}` if `step` is the same word.
fn open(node: &mut Node, step: &str, span: Span) {
    let made = match &node.content {
        Content::Nothing => Vec::new(),
        Content::Scalar(text) if text == step => {
            vec![(Node::scalar(node.span, text.clone()), Node::empty(span))]
        }
        _ => return,
    };
    node.content = Content::Map(made);
}

fn entry<'a>(entries: &'a mut Vec<(Node, Node)>, key: &str, span: Span) -> &'a mut Node {
    let index = entries
        .iter()
        .position(|(name, _)| name.text().map(full_name) == Some(full_name(key)))
        .unwrap_or_else(|| {
            entries.push((Node::scalar(span, key), Node::empty(span)));
            entries.len() - 1
        });
    &mut entries[index].1
}

/// The index of the item in a YAML list that `step` gives by its index, by its `name`, or by its kind, such as `mix`.
/// The kind must be unique, at least among the items without a name.
fn index_of(items: &[Node], step: &str) -> Option<usize> {
    if let Ok(index) = step.parse::<usize>() {
        return (index < items.len()).then_some(index);
    }
    let named = items.iter().position(|item| name_of(item) == Some(step));
    let only = |may_have_name: bool| {
        let is_it =
            |item: &Node| kind_of(item) == Some(step) && (may_have_name || name_of(item).is_none());
        let mut of_kind = (0..items.len()).filter(|index| is_it(&items[*index]));
        of_kind.next().filter(|_| of_kind.next().is_none())
    };
    named.or_else(|| only(false)).or_else(|| only(true))
}

fn no_such_item(items: &[Node], step: &str, walked: &str) -> String {
    let names: Vec<&str> = items
        .iter()
        .flat_map(|item| [name_of(item), kind_of(item)])
        .flatten()
        .collect();
    if names.contains(&step) {
        return format!(
            "`{walked}` has several items `{step}`; write an index from 0 to {} instead of `{step}`",
            items.len() - 1
        );
    }
    words::unknown(&format!("item of `{walked}`:"), step, &names)
}

/// The kind of an item in a YAML list: `mix` for both `mix` and `mix: { … }`.
pub(super) fn kind_of(item: &Node) -> Option<&str> {
    match &item.content {
        Content::Map(entries) => entries.first().filter(|_| entries.len() == 1)?.0.text(),
        _ => item.text(),
    }
}

/// The setting `name` of an item in a YAML list, as in `mix: { name: warm }`.
pub(super) fn name_of(item: &Node) -> Option<&str> {
    let [(_, below)] = item.entries() else {
        return None;
    };
    field(below, "name")?.text()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::yaml;

    fn after(text: &str, path: &str, value: &str) -> Result<Node, String> {
        let mut node = yaml::read(text, 0).unwrap();
        set(
            &mut node,
            path,
            yaml::read(value, 0).unwrap(),
            Span::default(),
        )?;
        Ok(node)
    }

    /// A YAML node as a short text without positions.
    fn compact(node: &Node) -> String {
        match &node.content {
            Content::Nothing => "~".to_owned(),
            Content::Scalar(text) => text.clone(),
            Content::List(items) => format!(
                "[{}]",
                items.iter().map(compact).collect::<Vec<_>>().join(", ")
            ),
            Content::Map(entries) => {
                let entries: Vec<String> = entries
                    .iter()
                    .map(|(key, value)| format!("{}: {}", compact(key), compact(value)))
                    .collect();
                format!("{{{}}}", entries.join(", "))
            }
        }
    }

    #[test]
    fn sets_and_makes() {
        let cases = [
            ("a: 1", "a", "2", "{a: 2}"),
            ("a: 1", "b.c", "[x]", "{a: 1, b: {c: [x]}}"),
            ("a: [1, 2]", "a.1", "3", "{a: [1, 3]}"),
            (
                "target: embedded",
                "target.embedded.clock",
                "real",
                "{target: {embedded: {clock: real}}}",
            ),
            (
                "p: [save, mix: {rate: 1}]",
                "p.mix.rate",
                "2",
                "{p: [save, {mix: {rate: 2}}]}",
            ),
            (
                "p: [save, mix: {rate: 1}]",
                "p.save.keys",
                "all",
                "{p: [{save: {keys: all}}, {mix: {rate: 1}}]}",
            ),
            (
                "p: [flood: {name: a}, flood: {name: b}]",
                "p.b.ttl",
                "1s",
                "{p: [{flood: {name: a}}, {flood: {name: b, ttl: 1s}}]}",
            ),
        ];
        for (text, path, value, expected) in cases {
            assert_eq!(
                compact(&after(text, path, value).unwrap()),
                expected,
                "{path}"
            );
        }
    }

    #[test]
    fn says_where_a_path_ends() {
        let cases = [
            (
                "a: 1",
                "a.b",
                "`a` is the text `1`, which has no key `b`; set `a` as a whole, as in --set a=VALUE",
            ),
            (
                "a: 1",
                "rate",
                "`rate` is a setting of phases; its path is `phases.NAME.rate`, or `phases.*.rate` for all phases",
            ),
            ("a: [x: 1]", "a.7.x", "unknown item of `a`: `7`; known: x"),
            (
                "a: [x: {}, x: {}]",
                "a.x.y",
                "`a` has several items `x`; write an index from 0 to 1 instead of `x`",
            ),
            (
                "a: 1",
                "a..b",
                "the path `a..b` has two dots in a row or a dot at one end; write keys and list indices with single dots between them",
            ),
        ];
        for (text, path, message) in cases {
            assert_eq!(after(text, path, "1").unwrap_err(), message);
        }
    }
}
