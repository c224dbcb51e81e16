//! The phases of a workload: their names, their ends, and their requests.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use super::keys::Keys;
use super::load::{Named, check_bytes_in_flight, until};
use super::operations::{followers, operations};
use super::order::{Drawn, drawn};
use super::traffic::Described;
use super::values::largest;
use super::{fan_out, replay, search};
use crate::context::Context;
use crate::from_yaml::Spanned;
use crate::problem::Span;
use crate::quantity::Name;
use crate::quantity::WarmUp;
use crate::syntax::{self, Pause, Workload};
use cachebench_model::limits;
use cachebench_model::plan::{Action, Effect, KeyChoice, Load, Operation, Phase, Values};

/// Names that a phase cannot have, because they have another meaning in expectations, as in `server.evicted_keys`.
const RESERVED: [&str; 3] = ["survival", "read_back", "server"];

/// What the checks of a phase need to know about the keys and values of the workload.
struct Data<'a> {
    keys: &'a Keys,
    traffic: &'a Described,
    /// The size of the largest value in bytes.
    largest_value: u64,
    /// Whether the workload verifies the values that it reads.
    verifies: bool,
    /// Whether the requests go to an application. Users do not wait for each other, so it gets many clients by default.
    has_application: bool,
    ttls: Vec<cachebench_model::plan::Ttl>,
    shapes: Vec<super::key_types::Shape>,
}

/// The default number of requests that an application gets at the same time in a closed loop.
const USERS: u32 = 1000;

/// Checks the phases of a workload, and converts them to the form of the plan.
pub(super) fn phases(
    workload: &Workload,
    keys: &Keys,
    values: &Values,
    traffic: &Described,
    cx: &Context<'_>,
) -> Vec<Phase> {
    let list = workload.phases.value_or(Vec::new);
    let mut list = steps(&list, cx);
    let span = workload.phases.span().unwrap_or_default();
    cx.is_too_long(span, list.len(), limits::PHASES, "phases");
    list.truncate(limits::PHASES);
    let of_spaces = keys.spaces.iter().map(|space| largest(&space.values));
    let mut data = Data {
        ttls: super::key_ttl::of(workload),
        shapes: super::key_types::of(workload, cx),
        keys,
        traffic,
        largest_value: of_spaces.fold(largest(values), u64::max),
        verifies: values.are_verified(),
        has_application: workload.has_application(),
    };
    let names = names(&list, cx);
    let build = |data: &Data<'_>| -> Vec<Phase> {
        let phases = list.iter().zip(&names);
        phases
            .map(|((phase, beside), name)| Phase {
                is_flood: matches!(phase.get(), Some((syntax::Phase::Flood(_), _))),
                ..Phase::new(name.clone(), *beside, action(phase, name, data, cx))
            })
            .collect()
    };
    let warnings = cx.warnings.borrow().len();
    let phases = build(&data);
    // Only the finished phases show which keys `set` writes, and a template in any of them must then choose among those elements.
    if cx.problems.count() > 0 || !super::key_types::note_writes(&mut data.shapes, &phases, keys) {
        return phases;
    }
    cx.warnings.borrow_mut().truncate(warnings);
    build(&data)
}

/// A phase, and whether it starts together with the phase before it, as in `parallel`.
type Step<'a> = (&'a Spanned<syntax::Phase>, bool);

/// All phases in one list, including those in `parallel`.
fn steps<'a>(list: &'a [Spanned<syntax::Phase>], cx: &Context<'_>) -> Vec<Step<'a>> {
    let mut steps = Vec::new();
    for phase in list {
        if let Some((syntax::Phase::Parallel(phases), span)) = phase.get() {
            check_parallel(phases, span, cx);
            let phases = phases.iter().enumerate();
            steps.extend(phases.map(|(index, phase)| (phase, index > 0)));
        } else {
            steps.push((phase, false));
        }
    }
    steps
}

/// Returns for each phase of the plan where the workload marks it as a warm-up.
pub(super) fn warm_ups(workload: &Workload) -> Vec<Option<(WarmUp, Span)>> {
    let mark = |phase: &Spanned<syntax::Phase>| {
        let mark = match phase.get()?.0 {
            syntax::Phase::Save(load)
            | syntax::Phase::Read(load)
            | syntax::Phase::Flood(load)
            | syntax::Phase::Mix(load) => &load.warm_up,
            syntax::Phase::Setup(_) => return Some((WarmUp::Yes, phase.span()?)),
            syntax::Phase::Traffic(traffic) => &traffic.warm_up,
            syntax::Phase::Replay(replay) => &replay.warm_up,
            syntax::Phase::FanOut(fan_out) => &fan_out.warm_up,
            syntax::Phase::Pause(_) | syntax::Phase::Parallel(_) => return None,
        };
        mark.get()
            .map(|(kind, span)| (*kind, span))
            .filter(|(kind, _)| *kind != WarmUp::No)
    };
    workload.steps().map(mark).collect()
}

/// Returns for each phase of the plan its settings, if it is of the kind `save`, `read`, `flood` or `mix`.
pub(super) fn loads(workload: &Workload) -> Vec<Option<syntax::Load>> {
    use syntax::Phase::{Flood, Mix, Read, Save};
    let load = |phase: &Spanned<syntax::Phase>| match phase.get()?.0 {
        Save(load) | Read(load) | Flood(load) | Mix(load) => Some(syntax::Load::clone(load)),
        _ => None,
    };
    workload.steps().map(load).collect()
}

fn check_parallel(phases: &[Spanned<syntax::Phase>], span: Span, cx: &Context<'_>) {
    if phases.is_empty() {
        cx.report(span, "`parallel` is empty; write the phases that run at the same time, as in parallel: [ mix: { … }, mix: { … } ]");
    }
    for (phase, span) in phases.iter().filter_map(Spanned::get) {
        let message = match phase {
            syntax::Phase::Pause(_) => {
                "`parallel` cannot contain a pause; write the pause before or after `parallel`"
            }
            syntax::Phase::Setup(_) => {
                "`parallel` cannot contain a `setup`; write it before `parallel`"
            }
            syntax::Phase::Parallel(_) => {
                "`parallel` cannot contain another `parallel`; write all phases in the outer one"
            }
            _ => continue,
        };
        cx.report(span, message);
    }
}

/// The names of all phases. A phase without a name gets that of its kind, such as `mix`, with a number if necessary.
fn names(list: &[Step<'_>], cx: &Context<'_>) -> Vec<String> {
    let mut taken: BTreeSet<String> = RESERVED.map(str::to_owned).into();
    for (Name(name), span) in list.iter().filter_map(|(phase, _)| kind_and_name(phase).1) {
        if !taken.insert(name.clone()) {
            let message = if RESERVED.contains(&name.as_str()) {
                format!(
                    "a phase cannot have the name `{name}`, which stands for other metrics in `expect`; choose another name"
                )
            } else {
                format!("another phase has the name `{name}`; choose another name")
            };
            cx.report(span, message);
        }
    }
    let name = |(phase, _): &Step<'_>| match kind_and_name(phase) {
        (_, Some((Name(name), _))) => name.clone(),
        (kind, None) => unique(kind, &mut taken),
    };
    list.iter().map(name).collect()
}

fn kind_and_name(phase: &Spanned<syntax::Phase>) -> (&'static str, Option<(&Name, Span)>) {
    match phase.get().map(|(phase, _)| phase) {
        Some(syntax::Phase::Save(load)) => ("save", load.name.get()),
        Some(syntax::Phase::Read(load)) => ("read", load.name.get()),
        Some(syntax::Phase::Flood(load)) => ("flood", load.name.get()),
        Some(syntax::Phase::Mix(load)) => ("mix", load.name.get()),
        Some(syntax::Phase::Setup(setup)) => ("setup", setup.name.get()),
        Some(syntax::Phase::Traffic(traffic)) => ("traffic", traffic.name.get()),
        Some(syntax::Phase::Replay(replay)) => ("replay", replay.name.get()),
        Some(syntax::Phase::FanOut(fan_out)) => ("fan_out", fan_out.name.get()),
        Some(syntax::Phase::Pause(pause)) => match pause.get() {
            Some((Pause::Named(pause), _)) => ("pause", pause.name.get()),
            _ => ("pause", None),
        },
        Some(syntax::Phase::Parallel(_)) | None => ("phase", None),
    }
}

pub(super) fn unique(kind: &str, taken: &mut BTreeSet<String>) -> String {
    let mut name = kind.to_owned();
    let mut number = 1;
    while !taken.insert(name.clone()) {
        number += 1;
        name = format!("{kind}-{number}");
    }
    name
}

fn action(phase: &Spanned<syntax::Phase>, name: &str, data: &Data<'_>, cx: &Context<'_>) -> Action {
    let Some((phase, span)) = phase.get() else {
        return Action::Pause(Duration::ZERO);
    };
    let (default_operation, load) = match phase {
        syntax::Phase::Save(load) | syntax::Phase::Flood(load) => (Some("set"), load),
        syntax::Phase::Read(load) => (Some("get"), load),
        syntax::Phase::Mix(load) => (None, load),
        syntax::Phase::Setup(setup) => {
            let (operations, options) = super::operations::setup(setup, cx);
            return Action::Load(Load {
                options,
                ..Load::of(operations, 0..1)
            });
        }
        syntax::Phase::Traffic(traffic) => {
            let keys = data.keys.count.unwrap_or(1);
            let load = data.traffic.load(traffic, (name, span), keys, cx);
            data.traffic
                .check_bytes_in_flight(&load, &data.keys.spaces, span, cx);
            return Action::Load(load);
        }
        syntax::Phase::Replay(replay) => {
            if data.verifies {
                cx.report(span, "cachebench cannot verify the values of a replay, which have the sizes in the trace; remove \
                    `verify` from the `values` of the workload");
            }
            let keys = data.keys.count.unwrap_or(1);
            return Action::Load(replay::replay(replay, keys, cx));
        }
        syntax::Phase::FanOut(fan_out) => {
            return Action::Load(fan_out::fan_out(fan_out, (name, span), cx));
        }
        syntax::Phase::Pause(pause) => {
            return Action::Pause(match pause.get() {
                Some((Pause::Time(time), _)) => *time,
                Some((Pause::Named(pause), _)) => pause.for_.value(),
                None => Duration::ZERO,
            });
        }
        syntax::Phase::Parallel(_) => return Action::Pause(Duration::ZERO),
    };
    Action::Load(self::load(default_operation, load, (name, span), data, cx))
}

fn load(
    default_operation: Option<&str>,
    phase: &syntax::Load,
    named: Named<'_>,
    data: &Data<'_>,
    cx: &Context<'_>,
) -> Load {
    let Drawn {
        keys,
        order,
        scattered,
    } = drawn(phase, data.keys, cx);
    let inherits_ttl = !phase.ttl.is_written() && !data.ttls.is_empty();
    let (operations, options) = operations(
        default_operation,
        phase,
        (&data.keys.spaces, inherits_ttl),
        named,
        cx,
    );
    let pace = phase.rate.value().pace;
    let each_key_once = keys.end.saturating_sub(keys.start).max(1);
    // A changing rate also gives the end of the phase. If the rate is invalid, a missing end is therefore not reported.
    let is_wrong_rate = phase.rate.is_written() && phase.rate.get().is_none();
    let default_count = (default_operation.is_some() || is_wrong_rate).then_some(each_key_once);
    let default_count = phase.warm_up.value().default_count().or(default_count);
    let ends = (&phase.count, &phase.for_);
    let mut load = Load {
        until: search::until(&phase.rate, ends, cx)
            .unwrap_or_else(|| until(ends, default_count, &pace, named, cx)),
        order,
        scattered,
        clients: match data.has_application && !phase.clients.is_written() {
            true if pace == cachebench_model::plan::Rate::Closed => USERS,
            true => limits::USERS,
            false => phase.clients.value().0 as u32,
        },
        pipeline: phase.pipeline.value().0 as u32,
        pace,
        ttl: phase.ttl.value(),
        read_from: phase.read_from.value(),
        lost_replies: phase.lost_replies.value(),
        options,
        ..Load::of(operations, keys)
    };
    if inherits_ttl {
        super::key_ttl::apply(&mut load, &data.ttls, &data.keys.spaces, named.1, cx);
    }
    super::key_types::apply(&mut load, &data.shapes, data.keys);
    if let (false, Some((_, span))) = (load.reads(), followers(&phase.on_miss)) {
        cx.report(
            span,
            format!(
                "`on_miss` has no effect, because `{}` sends no reads; remove `on_miss`, or add the operation `get`",
                named.0
            ),
        );
    }
    check_new_keys(&load, phase, data, cx);
    super::key_types::check_batches(&load, phase.operations.span().unwrap_or(named.1), cx);
    let span = phase.pipeline.span().or(phase.clients.span());
    check_bytes_in_flight(&load, data.largest_value, span.unwrap_or(named.1), cx);
    check_verified_reads(&load, phase, data, cx);
    load
}

/// Reports an operation that inserts new keys if no keys are left after those of the phase.
fn check_new_keys(load: &Load, phase: &syntax::Load, data: &Data<'_>, cx: &Context<'_>) {
    let inserts = |operation: &&Operation| operation.key == KeyChoice::New;
    if let (Some(operation), Some(end)) = (
        load.operations.iter().find(inserts),
        data.keys.end_after(&load.keys),
    ) && load.keys.end >= end
    {
        let span = phase.keys.span().or(phase.operations.span());
        let Range { start, end } = load.keys;
        let middle = start + end.saturating_sub(start).div_ceil(2);
        let message = format!(
            "`{}` inserts new keys after the keys of the phase, but no keys are left there; write a smaller range, as in keys: \
            {start}..{middle}",
            operation.name
        );
        cx.report(span.unwrap_or_default(), message);
    }
}

/// Reports a command that reads several values at once, such as MGET, if the workload verifies its values. Only replies
/// to GET are verified.
fn check_verified_reads(load: &Load, phase: &syntax::Load, data: &Data<'_>, cx: &Context<'_>) {
    let reads_several = |operation: &&Operation| operation.effect == Effect::ReadMany;
    if let Some(Operation { name, .. }) = load.operations.iter().find(reads_several)
        && data.verifies
    {
        let span = phase.operations.span().unwrap_or_default();
        cx.report(span, format!("cachebench cannot verify the values that `{name}` reads; replace `{name}` by `get`, or remove \
            `verify` from the `values` of the workload"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_made_unique() {
        let mut taken = BTreeSet::new();
        let names: Vec<String> = ["flood", "flood", "read", "flood"]
            .iter()
            .map(|kind| unique(kind, &mut taken))
            .collect();
        assert_eq!(names, ["flood", "flood-2", "read", "flood-3"]);
    }
}
