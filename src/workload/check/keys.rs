//! The keys of a workload: their number, their names, their key spaces, and the meaning of a key range.

use std::ops::Range;

use super::key_classes::setting_for_traffic;
use super::traffic::Described;
use super::values;
use crate::context::Context;
use crate::from_yaml::{Entries, FromText, Spanned};
use crate::problem::Span;
use crate::quantity::{Count, KeyRange, Name};
use crate::syntax::{self, OneKind, Phase, Workload};
use cachebench_model::limits;
use cachebench_model::plan::{Capacity, KeyDistribution, Load};
use cachebench_model::plan::{KeySpace, Plan, Space, Template, Values};
use cachebench_support::words;

/// The keys of a workload while its file is checked.
pub(super) struct Keys {
    /// The number of keys in the workload. It is none if the file contains a wrong number, so that no other setting is
    /// compared with it.
    pub(super) count: Option<u64>,
    name: Template,
    /// The key spaces, in the order of the file.
    pub(super) spaces: Vec<Space>,
}

/// Checks the keys of the workload. Key spaces without values of their own get `values`.
pub(super) fn keys(
    workload: &Workload,
    values: &Values,
    traffic: &Described,
    cx: &Context<'_>,
) -> Keys {
    let (one, span) = match workload.keys.get() {
        Some((syntax::Keys::Spaces(entries), span)) => {
            return spaces(entries, span, values, traffic, cx);
        }
        Some((syntax::Keys::One(one), span)) => (&**one, span),
        None => (&OneKind::default(), cx.document),
    };
    let count = match one.count.get() {
        Some((Count(count), _)) => Some(*count),
        None if one.count.is_written() => None,
        None if only_replays(workload) => Some(count_for_traces(workload)),
        None => {
            let missing = match workload.keys.is_written() {
                true if workload.keys.get().is_none() => "",
                true => "count",
                false => "keys",
            };
            if !missing.is_empty() {
                cx.report(span, format!("`{missing}` is missing; write the number of keys, as in keys: {{ count: 10000 }}"));
            }
            None
        }
    };
    Keys {
        count,
        name: one
            .name
            .value_or(|| Template::numbered("key-"))
            .as_key_name(),
        spaces: Vec::new(),
    }
}

/// Whether all phases replay traces, so that the traces give the keys.
fn only_replays(workload: &Workload) -> bool {
    fn is_replay(phase: &Spanned<Phase>) -> bool {
        match phase.get() {
            Some((Phase::Replay(_) | Phase::Pause(_), _)) => true,
            Some((Phase::Parallel(phases), _)) => phases.iter().all(is_replay),
            _ => false,
        }
    }
    let phases = workload.phases.get();
    phases.is_some_and(|(phases, _)| phases.iter().all(is_replay))
}

/// The number of keys in a workload that only replays traces: twice the number in `capacity`, or 1 without a limit in
/// keys. To find the `maxmemory` for a number of keys, cachebench writes up to twice as many.
fn count_for_traces(workload: &Workload) -> u64 {
    let limit = match workload.capacity.get() {
        Some((syntax::Capacity::Limit(limit), _)) => limit.keys.value().0,
        _ => 0,
    };
    limit.saturating_mul(2).clamp(1, limits::KEYS)
}

impl Keys {
    pub(super) fn of_plan(plan: &Plan) -> Self {
        Self {
            count: Some(plan.keys.count),
            name: plan.keys.name.clone(),
            spaces: plan.keys.spaces.clone(),
        }
    }

    /// Converts the keys to the form of the plan, and puts `prefix` before all key names.
    pub(super) fn with_prefix(self, prefix: &str) -> KeySpace {
        let prefixed = |template: Template| Template {
            before: format!("{prefix}{}", template.before),
            ..template
        };
        let spaces = self.spaces.into_iter().map(|space| Space {
            spelt: prefixed(space.spelt),
            ..space
        });
        KeySpace {
            name: prefixed(self.name),
            count: self.count.unwrap_or(1),
            spaces: spaces.collect(),
        }
    }

    /// The number after the last key of the key space that contains the end of `range`. A phase can insert new keys up
    /// to there.
    pub(super) fn end_after(&self, range: &Range<u64>) -> Option<u64> {
        let last = range.end.saturating_sub(1);
        let space = self.spaces.iter().find(|space| space.keys.contains(&last));
        space.map_or(self.count, |space| Some(space.keys.end))
    }

    /// The numbers of the keys that `range` stands for, such as those of a key space. `others` are further words that
    /// the setting accepts, which error messages list too.
    pub(super) fn resolve(
        &self,
        range: &KeyRange,
        others: &[&str],
        span: Span,
        cx: &Context<'_>,
    ) -> Range<u64> {
        let all = 0..self.count.unwrap_or(1);
        let message = match (range, self.count) {
            (KeyRange::All, _) => return all,
            (KeyRange::Numbers(Range { start, end }), Some(count)) if *end > count => format!(
                "the range {start}..{end} ends after the last key of the workload; write a range within 0..{count}, or increase \
                the `count` of `keys`"
            ),
            (KeyRange::Numbers(range), _) => return range.clone(),
            (KeyRange::Space(name), _) => {
                if let Some(space) = self.spaces.iter().find(|space| space.name == *name) {
                    return space.keys.clone();
                }
                // The name may belong to a key space that is missing here because of a problem that was already
                // reported.
                if self.count.is_none() && !self.spaces.is_empty()
                    || name.eq_ignore_ascii_case("all")
                {
                    return all;
                }
                let spaces = self.spaces.iter().map(|space| space.name.as_str());
                let known = ["all", "START..END"].into_iter().chain(spaces);
                let known: Vec<&str> = known.chain(others.iter().copied()).collect();
                let kind = match others {
                    [] => "range",
                    _ => "range or distribution",
                };
                words::unknown(kind, name, &known)
            }
        };
        cx.report(span, message);
        all
    }
}

fn spaces(
    Entries(entries): &Entries<syntax::Space>,
    span: Span,
    values: &Values,
    traffic: &Described,
    cx: &Context<'_>,
) -> Keys {
    let mut are_valid = !cx.is_too_long(span, entries.len(), limits::SPACES, "key spaces");
    let mut spaces: Vec<Space> = Vec::new();
    for (index, entry) in entries.iter().take(limits::SPACES).enumerate() {
        let found = space(entry, traffic.count(index), &spaces, values, cx);
        are_valid &= found.as_ref().is_some_and(|(_, is_valid)| *is_valid);
        spaces.extend(found.map(|(space, _)| space));
    }
    let count = spaces.last().map_or(0, |last| last.keys.end);
    if count > limits::KEYS {
        let most = limits::KEYS;
        let cure = match traffic.has_births() {
            true => {
                ", with those that are born in the run; shorten the `traffic` phases or lower `count` and `new`"
            }
            false => "; lower their `count`",
        };
        let message = format!(
            "the key spaces have {count} keys in total{cure} until the total is at most {most}"
        );
        cx.report(span, message);
    }
    if are_valid && spaces.iter().all(|space| space.weight == 0.0) {
        let message = "all weights are 0; give at least one key space a `weight` above 0";
        cx.report(span, message);
    }
    Keys {
        count: are_valid.then_some(count),
        name: Template::numbered("key-"),
        spaces,
    }
}

/// Checks one key space. The second result says whether its number of keys is valid. `before` are the key spaces that
/// precede it in the file, and `in_classes` is the number of keys that its traffic needs.
fn space(
    (name, space): &(Spanned<String>, Spanned<syntax::Space>),
    in_classes: Option<u64>,
    before: &[Space],
    values: &Values,
    cx: &Context<'_>,
) -> Option<(Space, bool)> {
    let ((name, name_span), (space, space_span)) = (name.get()?, space.get()?);
    if !space.count.is_written() && setting_for_traffic(space).is_none() {
        cx.report(space_span, "`count` is missing; write the number of keys in the key space, as in sessions: { count: 10000 }");
    }
    let count = in_classes.or(space.count.get().map(|(count, _)| count.0));
    let message = match Name::from_text(name) {
        Ok(_) if name == "all" => {
            "a key space cannot have the name `all`, which stands for all keys; choose another name"
                .to_owned()
        }
        Ok(_) => String::new(),
        Err(message) => message,
    };
    if !message.is_empty() {
        cx.report(name_span, message);
        return None;
    }
    let start = before.last().map_or(0, |last| last.keys.end);
    let spelt = space
        .name
        .value_or(|| Template::numbered(format!("{name}:")))
        .as_key_name();
    if let Some(same) = before
        .iter()
        .find(|space| may_collide(&space.spelt, &spelt))
    {
        let span = space.name.span().unwrap_or(name_span);
        let message = format!(
            "the key spaces `{}` and `{name}` can have keys with the same name; give one of them a `name` with another beginning, \
            as in name: \"shop:{{i}}\"",
            same.name
        );
        cx.report(span, message);
    }
    let found = Space {
        name: name.clone(),
        keys: start..start + count.unwrap_or(1),
        spelt,
        weight: space.weight.value().0,
        values: values::of_space(&space.values, values, cx),
    };
    Some((found, count.is_some()))
}

/// Whether both templates can produce the same key name, because their texts before and after the number differ only in
/// digits.
fn may_collide(a: &Template, b: &Template) -> bool {
    let is_number = |rest: Option<&str>| {
        rest.is_some_and(|rest| rest.bytes().all(|byte| byte.is_ascii_digit()))
    };
    (is_number(a.before.strip_prefix(&b.before)) || is_number(b.before.strip_prefix(&a.before)))
        && (is_number(a.after.strip_suffix(&b.after)) || is_number(b.after.strip_suffix(&a.after)))
}

/// Reports more than [`limits::KEYS`] keys, unless nothing is drawn from them and nothing is kept for each.
pub(super) fn check_long_sequence(plan: &Plan, workload: &Workload, cx: &Context<'_>) {
    let is_sequence = |load: &Load| {
        let separate = load.cycle.iter().flat_map(|cycle| &cycle.separate);
        let mut orders = separate.map(|keys| &keys.order).chain([&load.order]);
        orders.all(|order| *order == KeyDistribution::Sequential) && !load.scattered
    };
    let is_allowed = plan.loads().all(is_sequence)
        && !matches!(plan.capacity, Capacity::Keys(_))
        && plan.application.is_none()
        && !cx.is_simulated;
    if plan.keys.spaces.is_empty() && plan.keys.count > limits::KEYS && !is_allowed {
        let message = format!(
            "`count` can be above {} only in a run whose phases are all `sequential`, without a `capacity` in keys; lower it",
            limits::KEYS
        );
        cx.report(workload.keys.span().unwrap_or_default(), message);
    }
}
