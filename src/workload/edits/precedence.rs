//! The file comes first, then the options, then `--set`. Their texts are numbered in that order, and each node of the tree knows the
//! number of its source, so the later of two values is known wherever they meet.

use super::places::{COMPARE, MAXMEMORY, map_of};
use crate::changes::{Edit, Setting};
use crate::compared::name_of_entry;
use crate::directives::{POLICY, full_name};
use crate::paths::{child, field};
use crate::problem::Span;
use crate::yaml::{self, Content, Node};
use cachebench_model::plan::Dimension;
use cachebench_model::plan::MEMORY_LIKE;

type Entries = Vec<(Node, Node)>;

/// The keys on the way from the top of a workload to the directives of its server.
const TO_DIRECTIVES: [&str; 6] = [
    Dimension::TARGET,
    "embedded",
    "embedded-cluster",
    "spawn",
    "endpoint",
    "directives",
];

/// The latest source that has written into `node`; 0 is the file.
pub(crate) fn latest_source(node: &Node) -> usize {
    let sources = node.value_spans().into_iter().map(|span| span.source);
    sources.max().unwrap_or(0)
}

/// A text can become a key when its long form is written, as in `embedded: { hz: 5 }`.
fn contains(node: &Node, span: Span) -> bool {
    match &node.content {
        Content::Nothing => false,
        Content::Scalar(_) => node.span == span,
        Content::List(items) => items.iter().any(|item| contains(item, span)),
        Content::Map(entries) => entries
            .iter()
            .any(|(key, value)| key.span == span || contains(value, span)),
    }
}

/// Lets `write` change `tree`, apart from the values of sources after `source`. Returns whether it has met such a value.
pub(crate) fn write_below(
    source: usize,
    tree: &mut Node,
    write: impl FnOnce(&mut Node) -> Result<(), String>,
) -> Result<bool, String> {
    let mut edited = tree.clone();
    write(&mut edited)?;
    let is_overridden = restore_later(tree, &mut edited, source);
    *tree = edited;
    Ok(is_overridden)
}

fn restore_later(before: &Node, after: &mut Node, source: usize) -> bool {
    let is_later = |node: &Node| latest_source(node) > source;
    if !is_later(before) {
        return false;
    }
    let mut is_restored = false;
    let has_all_keys = before.entries().iter().all(|(key, value)| {
        !is_later(value) || field(after, key.text().unwrap_or_default()).is_some()
    });
    match (&before.content, &mut after.content) {
        (Content::List(old), Content::List(new)) if old.len() == new.len() => {
            for (old, new) in old.iter().zip(new) {
                is_restored |= restore_later(old, new, source);
            }
        }
        (Content::Map(old), Content::Map(_)) if has_all_keys => {
            for (key, old) in old {
                if let Some(new) = child(after, key.text().unwrap_or_default()) {
                    is_restored |= restore_later(old, new, source);
                }
            }
        }
        _ => {
            let mut spans = before.value_spans().into_iter();
            is_restored = spans.any(|span| span.source > source && !contains(after, span));
            if is_restored {
                after.clone_from(before);
            }
        }
    }
    is_restored
}

/// The keys that give `setting`, if a workload can have it in several places.
fn keys_of(setting: Setting) -> &'static [&'static str] {
    match setting {
        Setting::Capacity => &[Dimension::CAPACITY, MAXMEMORY, "memory-limit"],
        Setting::Policy => &[POLICY],
        Setting::MemoryLike => &[MEMORY_LIKE],
        _ => &[],
    }
}

/// The source of an entry, if it gives a value to one of the `keys`. A `tolerance` alone gives no size.
fn source_of((key, value): &(Node, Node), keys: &[&str]) -> Option<usize> {
    let name = full_name(key.text()?).to_ascii_lowercase();
    let is_empty = value.content == Content::Nothing || value.text() == Some("as_configured");
    if is_empty || !keys.contains(&name.as_str()) {
        return None;
    }
    match value.content {
        Content::Map(_) if name == Dimension::CAPACITY => field(value, "keys")
            .or(field(value, "bytes"))
            .map(latest_source),
        _ => Some(latest_source(value)),
    }
}

/// Calls `visit` for the entries at the top of a workload, and for those of its target.
fn visit_settings(node: &mut Node, visit: &mut dyn FnMut(&mut Entries)) {
    let Content::Map(entries) = &mut node.content else {
        return;
    };
    visit(entries);
    for (key, value) in entries {
        if TO_DIRECTIVES.contains(&key.text().unwrap_or_default()) {
            visit_settings(value, visit);
        }
    }
}

/// The latest source that gives one of the `keys`, in `compare` or outside.
fn latest_of(tree: &mut Node, keys: &[&str]) -> Option<usize> {
    let in_entries = |entries: &[(Node, Node)]| {
        let sources = entries.iter().filter_map(|entry| source_of(entry, keys));
        sources.max()
    };
    let mut latest = field(tree, COMPARE).and_then(|compare| in_entries(compare.entries()));
    visit_settings(tree, &mut |entries| {
        latest = latest.max(in_entries(entries))
    });
    latest
}

/// The `--set` among `edits` that gives a size, a policy or a memory model, in any of the places where a workload can have it.
pub fn set_for(setting: Setting, edits: &[Edit]) -> Option<&Edit> {
    let gives_it = |edit: &&Edit| {
        let Ok(value) = yaml::read(&edit.values.concat(), 0) else {
            return false;
        };
        let steps = edit.path.rsplit('.');
        let mut tree = steps.fold(value, |below, step| {
            map_of(Node::scalar(below.span, step), below)
        });
        latest_of(&mut tree, keys_of(setting)).is_some()
    };
    let sets = edits.iter().filter(|edit| edit.setting == Setting::Path);
    sets.rev().find(gives_it)
}

/// Leaves only the latest value of each setting that has several places. Two places in the file stay, and the check reports them.
pub(super) fn remove_earlier_places(tree: &mut Node) {
    narrow_compared_directives(tree);
    for keys in [Setting::Capacity, Setting::Policy].map(keys_of) {
        let latest = latest_of(tree, keys).unwrap_or(0);
        let is_current =
            |entry: &(Node, Node)| source_of(entry, keys).is_none_or(|source| source == latest);
        let mut compares_capacity = false;
        if let Some(Content::Map(entries)) = child(tree, COMPARE).map(|node| &mut node.content) {
            entries.retain(is_current);
            compares_capacity = entries
                .iter()
                .any(|(key, _)| key.text() == Some(Dimension::CAPACITY));
        }
        // Compared capacities take their `tolerance` from that of the workload.
        visit_settings(tree, &mut |entries| {
            entries.retain(|entry| {
                is_current(entry)
                    || compares_capacity && entry.0.text() == Some(Dimension::CAPACITY)
            });
        });
    }
}

/// Reduces a compared directive to the one value that a later source gives it. Its entry stays, because expectations name its labels.
fn narrow_compared_directives(tree: &mut Node) {
    let mut given = Vec::new();
    visit_settings(tree, &mut |entries| given.extend_from_slice(entries));
    given.extend_from_slice(field(tree, "application").map_or(&[], Node::entries));
    let name_of = |key: &Node| full_name(key.text().unwrap_or_default()).to_ascii_lowercase();
    let Some(Content::Map(entries)) = child(tree, COMPARE).map(|node| &mut node.content) else {
        return;
    };
    for (key, values) in entries {
        let name = name_of(key);
        let same = given.iter().filter(|(key, _)| name_of(key) == name);
        let latest = same
            .map(|(_, value)| value)
            .max_by_key(|value| latest_source(value));
        if let Some(value) = latest
            && value.text().is_some()
            && value.span.source > latest_source(values)
            && name_of_entry(&name, &[]).is_none()
        {
            *values = Node::new(value.span, Content::List(vec![value.clone()]));
        }
    }
}

/// The position of the name or the address of the workload's server.
pub(super) fn address_span(tree: &Node) -> Option<Span> {
    let target = field(tree, Dimension::TARGET)?;
    let settings = target
        .entries()
        .first()
        .map_or(target, |(_, settings)| settings);
    let address = field(settings, "url")
        .or(field(settings, "program"))
        .unwrap_or(settings);
    address.text().map(|_| address.span)
}

/// The settings of the target that the command line has given one by one. One that gives a whole target counts as a file does.
pub(crate) fn given_for_target(tree: &mut Node) -> Vec<(String, Span)> {
    let mut given = Vec::new();
    visit_settings(tree, &mut |entries| {
        for (key, value) in entries {
            if value.span.source > 0 && value.span.start == 0 && value.text().is_some() {
                let name = full_name(key.text().unwrap_or_default());
                given.push((name.to_ascii_lowercase(), value.span));
            }
        }
    });
    given
}
