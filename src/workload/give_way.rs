//! Lets the user's options win over the settings of an example.
//!
//! The user has not written these settings, and a release may add some. So a conflict with one
//! gets a warning, where a conflict within the user's own workload is an error.

use super::examples::BuiltIn;
use super::given::Given;
use super::problem::{Problems, Span};
use super::resolved::Resolved;
use super::unused;
use super::yaml::{Content, Node};

/// The settings that say how requests are timed or read, and which can be left out. Other settings
/// never give way: without `expect` a gate would pass, and without `capacity` a server would fill.
const YIELDING: [&str; 6] = [
    "nominal_rate",
    "clock",
    "pipeline",
    "speed",
    "time_unit",
    "columns",
];

/// Settings that describe the value of a neighbour, and would be wrong for the user's value.
const DESCRIBING: [(&str, &str); 1] = [("time_unit", "file")];

/// Loads a text with the user's options, but without the settings whose keys have these positions.
type LoadWithout<'a> = dyn Fn(&str, &[Span]) -> Result<Resolved, Problems> + 'a;

/// A setting of the example that may give way.
struct YieldingSetting {
    path: String,
    key: Span,
    value: Span,
    describes_replaced_value: bool,
}

/// Loads `example`, whose `tree` has the values from the command line.
pub(super) fn load(
    example: &BuiltIn,
    tree: &Node,
    load: &LoadWithout<'_>,
) -> Result<Resolved, Problems> {
    let (mut left_out, mut kept): (Vec<_>, Vec<_>) = yielding_settings(tree, "")
        .into_iter()
        .partition(|setting| setting.describes_replaced_value);
    let load_without = |settings: &[YieldingSetting], further: Option<Span>| {
        let keys: Vec<Span> = settings
            .iter()
            .map(|setting| setting.key)
            .chain(further)
            .collect();
        load(example.text, &keys)
    };
    let mut result = load_without(&left_out, None);
    while let Err(problems) = &result {
        let improved = kept.iter().enumerate().find_map(|(index, setting)| {
            let next = load_without(&left_out, Some(setting.key));
            let remaining = next.as_ref().err().map_or(0, Problems::count);
            // A conflict can be reported at either of its sides, and can hide another conflict.
            (remaining < problems.count() || problems.has_one_at(setting.value))
                .then_some((index, next))
        });
        let Some((index, next)) = improved else { break };
        left_out.push(kept.remove(index));
        result = next;
    }
    let mut resolved = result?;
    for setting in left_out {
        unused::add_for_example(&mut resolved.plan, &setting.path);
    }
    Ok(resolved)
}

/// The settings below `node` that may give way. `prefix` is the path of `node` with a final dot.
fn yielding_settings(node: &Node, prefix: &str) -> Vec<YieldingSetting> {
    let entries = match &node.content {
        Content::Map(entries) => entries,
        Content::List(items) => {
            return items
                .iter()
                .flat_map(|item| yielding_settings(item, prefix))
                .collect();
        }
        Content::Scalar(_) | Content::Nothing => return Vec::new(),
    };
    let is_given = |value: &Node| value.span.source > 0 || !Given::all_in(value).is_empty();
    let is_replaced = |name| {
        entries
            .iter()
            .any(|(key, value)| key.text() == Some(name) && is_given(value))
    };
    let mut settings = Vec::new();
    for (key, value) in entries {
        let name = key.text().unwrap_or_default();
        if YIELDING.contains(&name) && !is_given(value) {
            settings.push(YieldingSetting {
                path: format!("{prefix}{name}"),
                key: key.span,
                value: value.span,
                describes_replaced_value: DESCRIBING
                    .iter()
                    .any(|(setting, described)| *setting == name && is_replaced(*described)),
            });
        } else if name != "compare" {
            let step = super::paths::name_of(node).unwrap_or(name);
            settings.extend(yielding_settings(value, &format!("{prefix}{step}.")));
        }
    }
    settings
}

/// Removes the settings whose keys are at these positions.
pub(super) fn remove(node: &mut Node, keys: &[Span]) {
    match &mut node.content {
        Content::Map(entries) => {
            entries.retain(|(key, _)| !keys.contains(&key.span));
            entries
                .iter_mut()
                .for_each(|(_, value)| remove(value, keys));
        }
        Content::List(items) => items.iter_mut().for_each(|item| remove(item, keys)),
        Content::Scalar(_) | Content::Nothing => {}
    }
}

#[cfg(test)]
mod tests {
    use crate::{Changes, examples, load, unused};
    use crate::{Edit, Setting};

    fn example(name: &str) -> &'static str {
        examples::named(name.as_ref()).unwrap().text
    }

    fn warnings(text: &str, set: &str) -> Result<Vec<String>, String> {
        let overrides = Changes {
            edits: set
                .split(' ')
                .map(|text| Edit::set("--set", Setting::Path, text))
                .collect(),
            ..Changes::default()
        };
        let plan = load("w.yaml", text, &overrides).map_err(|problems| problems.to_string())?;
        Ok(unused::warnings(&plan).map(str::to_owned).collect())
    }

    #[test]
    fn only_the_conflicting_settings_give_way_and_are_named() {
        let rate = "target.embedded.nominal_rate";
        for (name, set, expected) in [
            ("intact", "seed=1", &[][..]),
            ("intact", "phases.mix.rate=5k/s", &[rate]),
            ("shared_cache", "target.embedded.clock=real", &[rate]),
            ("policies", "target.embedded.servers=2", &[rate]),
            (
                "write_flood",
                "target.embedded.nominal_rate=1k/s",
                &["target.embedded.clock"],
            ),
            (
                "cluster_reshard",
                "values.fixed=8mb",
                &["phases.one_by_one.pipeline", "phases.at_once.pipeline"],
            ),
            (
                "moving_readers",
                "phases.replay.file=mine.csv",
                &["phases.replay.time_unit"],
            ),
            (
                "moving_readers",
                "phases.replay.file=mine.csv phases.replay.time_unit=ms",
                &[],
            ),
        ] {
            let warnings = warnings(example(name), set).unwrap();
            let named: Vec<_> = warnings
                .iter()
                .map(|text| text.split('`').nth(1).unwrap())
                .collect();
            assert_eq!(named, expected, "{name} {set}");
        }
    }

    #[test]
    fn what_the_user_has_written_never_gives_way() {
        let edited = example("intact").replace("1000/s", "2000/s");
        for (text, set) in [
            (edited.as_str(), "phases.mix.rate=5k/s"),
            (
                example("intact"),
                "phases.mix.rate=5k/s target.embedded.nominal_rate=1k/s",
            ),
        ] {
            let error = warnings(text, set).unwrap_err();
            assert!(error.contains("`nominal_rate` has no effect"), "{error}");
        }
    }
}
