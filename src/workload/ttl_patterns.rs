//! TTLs for the keys that match patterns, as in `--ttl 'page:*=10s'` and `ttl: { "page:*": 10s }`.

use crate::edits::places::{self, map_of};
use crate::from_yaml::FromText as _;
use crate::paths::{self, child, field, phases_with, put};
use crate::problem::Span;
use crate::yaml::{Content, Node};
use cachebench_model::plan::Dimension;
use cachebench_model::plan::{Template, covers};

const ALL: &str = "*";

/// Turns the values of `--ttl`, each a TTL or `PATTERN=TTL`, into those of the setting. Several TTLs for one pattern are compared.
pub fn combined(given: &[String]) -> Vec<String> {
    if !given.iter().any(|text| text.contains('=')) {
        return given.to_vec();
    }
    let mut lists: Vec<(&str, Vec<&str>)> = Vec::new();
    for text in given {
        let (pattern, ttl) = text.rsplit_once('=').unwrap_or((ALL, text));
        match lists.iter_mut().find(|(known, _)| *known == pattern) {
            Some((_, ttls)) => ttls.push(ttl),
            None => lists.push((pattern, vec![ttl])),
        }
    }
    let mut maps = vec![String::new()];
    for (pattern, ttls) in lists {
        let pattern = serde_json::Value::from(pattern);
        let mut longer = Vec::new();
        // The check refuses so many variants, and their number must not grow further.
        for map in maps.iter().take(cachebench_model::limits::VARIANTS + 1) {
            longer.extend(ttls.iter().map(|ttl| format!("{map}, {pattern}: {ttl}")));
        }
        maps = longer;
    }
    let braced = |map: &String| format!("{{ {} }}", map.trim_start_matches(", "));
    maps.iter().map(braced).collect()
}

/// Like [`paths::set`], but the path may also have a key pattern in place of a key space, as in `keys.page:*.ttl`.
pub(crate) fn set(tree: &mut Node, path: &str, value: Node, span: Span) -> Result<(), String> {
    match in_path(path) {
        Some(pattern) => write_pattern(pattern, &value, tree),
        None => paths::set(tree, path, value, span),
    }
}

/// The pattern in such a path.
pub(crate) fn in_path(path: &str) -> Option<&str> {
    let name = path
        .strip_prefix(Dimension::OF_KEYS)?
        .strip_suffix(".ttl")?;
    name.contains(['*', '?']).then_some(name)
}

/// Writes the map `ttls` of `--ttl` or `compare`. Its `*` replaces all TTLs of the workload, as a TTL without a pattern does.
pub(crate) fn write(ttls: &Node, tree: &mut Node) -> Result<(), String> {
    if let Some(ttl) = field(ttls, ALL) {
        places::write_ttl(ttl, tree)?;
    }
    // The first pattern that matches a key counts, so it is written last.
    for (pattern, ttl) in ttls.entries().iter().rev() {
        match pattern.text().unwrap_or_default() {
            ALL => {}
            pattern => write_pattern(pattern, ttl, tree)?,
        }
    }
    Ok(())
}

/// Gives `ttl` to the key spaces with this name or pattern, and to the keys of replays that match it.
fn write_pattern(pattern: &str, ttl: &Node, tree: &mut Node) -> Result<(), String> {
    let mut has_replay = false;
    let mut has_own_ttl = false;
    for (kind, settings) in phases_with(tree, Dimension::TTL) {
        if kind == "replay" {
            has_replay = true;
            put_first(pattern, ttl, settings);
        } else {
            has_own_ttl |= field(settings, Dimension::TTL).is_some();
        }
    }
    let known = generated_keys(tree);
    let is_meant = |keys: &&Generated| keys.name == pattern || covers(pattern, &keys.pattern);
    let meant: Vec<_> = known.iter().filter(is_meant).collect();
    if meant.is_empty() && !has_replay {
        let patterns: Vec<_> = known.iter().map(|keys| keys.pattern.as_str()).collect();
        return Err(format!(
            "no key space matches `{pattern}`; write one of {}",
            patterns.join(", ")
        ));
    }
    for keys in meant {
        if keys.name.is_empty() {
            return places::write_ttl(ttl, tree);
        }
        if has_own_ttl {
            return Err(format!(
                "the `ttl` of a phase would override the TTL of `{pattern}`; give the other keys a TTL too, as in --ttl 1h, or move \
                 `ttl` from the phases to the key spaces"
            ));
        }
        let path = format!("keys.{}.ttl", keys.name);
        paths::set(tree, &path, ttl.clone(), ttl.span)?;
    }
    Ok(())
}

/// Puts a pattern before the others in the `ttl` of a replay.
fn put_first(pattern: &str, ttl: &Node, replay: &mut Node) {
    let mut entries = vec![(Node::scalar(ttl.span, pattern), ttl.clone())];
    if let Some(old) = child(replay, Dimension::TTL) {
        if old.text().is_some() {
            *old = map_of(Node::scalar(old.span, ALL), old.clone());
        }
        paths::remove(old, pattern);
        entries.extend_from_slice(old.entries());
    }
    put(
        replay,
        Dimension::TTL,
        Node::new(ttl.span, Content::Map(entries)),
    );
}

/// A key space, or all keys of a workload without key spaces. Those have an empty `name`.
struct Generated {
    name: String,
    pattern: String,
}

fn generated_keys(tree: &Node) -> Vec<Generated> {
    let Some(keys) = field(tree, "keys") else {
        return Vec::new();
    };
    let described = |name: &str, settings: &Node, usual: String| {
        let written = field(settings, "name").and_then(Node::text);
        let template = written.and_then(|text| Template::from_text(text).ok());
        Generated {
            name: name.to_owned(),
            pattern: template.map_or(usual, |template| template.as_key_name().pattern()),
        }
    };
    let spaces = places::spaces_with_settings(tree);
    if spaces.is_empty() {
        return vec![described("", keys, "key-*".to_owned())];
    }
    let space = |name: &String| Some(described(name, field(keys, name)?, format!("{name}:*")));
    spaces.iter().filter_map(space).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Changes, Edit, Setting};
    use cachebench_model::plan::Experiment;
    use cachebench_model::plan::Ttl;
    use std::time::Duration;

    fn with_option(yaml: &str, values: &str) -> Result<Experiment, String> {
        let values: Vec<_> = values.split(' ').map(str::to_owned).collect();
        let changes = Changes {
            edits: vec![Edit::new("--ttl", Setting::Ttl, combined(&values))],
            ..Changes::default()
        };
        crate::load("w.yaml", yaml, &changes).map_err(|problems| problems.to_string())
    }

    #[test]
    fn the_option_means_the_setting_of_a_replay() {
        let replay = |ttl| format!("phases: [ replay: {{ file: t, format: monitor, {ttl} }} ]");
        for (option, setting) in [
            ("none", "ttl: none"),
            ("10s", "ttl: { '*': 10s }"),
            (
                "1m a:*=none b*=2s",
                "ttl: { 'a:*': none, 'b*': 2s, '*': 1m }",
            ),
        ] {
            let phases = with_option(&replay("clients: 1"), option)
                .unwrap()
                .first()
                .phases
                .clone();
            assert_eq!(
                phases,
                crate::parse(&replay(setting)).unwrap().first().phases
            );
            assert_ne!(
                phases,
                crate::parse(&replay("clients: 1")).unwrap().first().phases
            );
        }
        let compared = with_option(&replay("clients: 1"), "a:*=1s a:*=2s b:*=3s").unwrap();
        assert_eq!(compared.variants.len(), 2);
    }

    #[test]
    fn a_key_space_is_reached_by_its_name_or_its_pattern() {
        let yaml = "keys: { pages: { count: 9, name: 'p:{i}' }, carts: { count: 9, rate: 1/s, ttl: 1h } }\nphases: [ save, traffic: { for: 1s } ]";
        for option in ["pages=10s", "p:*=10s", "p*=10s p:*=5s"] {
            let plan = with_option(yaml, option).unwrap();
            let expected = [10, 3600].map(|seconds| Ttl::After(Duration::from_secs(seconds)));
            assert_eq!(
                plan.first().loads().next().unwrap().options.space_ttls,
                expected
            );
        }
        let error = with_option(yaml, "q:*=10s").unwrap_err();
        assert!(error.contains("write one of p:*, carts:*"), "{error}");
    }
}
