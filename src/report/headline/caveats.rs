//! The sentences without which an answer would mislead. They follow its findings, however long these are.

use super::model::busy_share;
use super::run::Run;
use super::words::{capitalized, join, list, quoted};
use super::{
    fates, highest_rate, outage, replies, risk, set_up, speed, stalls, survival, warm_log,
    worst_second,
};
use crate::clients::loses_replies;
use cachebench_model::plan::Unit;
use cachebench_model::plan::metric::{self, AnyMetric, RunMeasure};
use cachebench_model::recording::metric::phase_names;
use cachebench_verdicts::findings::ranking::is_known;
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::findings::{Basis, Doubt, Finding, phases, sizes};
use cachebench_verdicts::gate::exact::SAMPLE;
use cachebench_workload::prerequisites;

/// `findings` are all that the answer and its table rest on.
pub(super) fn all(run: &Run<'_>, findings: &[Finding]) -> Vec<String> {
    let mut all: Vec<String> = [
        ended_early(run),
        outage::tell_unexplained(run),
        dropped_replies(run),
        risk::tell_provoked_duplicates(run),
    ]
    .into_iter()
    .flatten()
    .collect();
    let unmet = prerequisites::unmet(run.experiment, &|variant, name| {
        run.recording
            .server_of(&variant.label)
            .configuration
            .get(name)
            .cloned()
    });
    all.extend(unmet.into_iter().map(|sentence| sentence + "."));
    if run.chosen().is_none() && !run.is_undecided() {
        all.extend(
            [
                survival::explain(run),
                speed::explain(run),
                worst_second::tell(run),
                unmeasured(run),
            ]
            .into_iter()
            .flatten(),
        );
        all.extend(highest_rate::tell_limits(run));
    }
    let has_steady_state = run
        .variants
        .iter()
        .any(|variant| variant.record.steady_state().is_some());
    if !has_steady_state && !run.is_undecided() {
        all.extend(warm_log::tell(run));
        all.extend(set_up::tell(run));
    }
    all.extend(fates::tell(run));
    all.extend(stalls::tell(run, findings));
    all.extend(replies::tell(run));
    all.extend(
        [
            memory(run),
            risk::tell_deliveries(run),
            doubt(run, findings),
            coverage(run),
        ]
        .into_iter()
        .flatten(),
    );
    all.extend(
        sizes::noted(run.recording, SAMPLE)
            .map(|share| format!("These are estimates from {share} of the keys.")),
    );
    all
}

fn ended_early(run: &Run<'_>) -> Option<String> {
    // A simulation computes all phases even after a `stop_if` condition is met, so it never ends early.
    if run.is_complete() || run.basis == Basis::Simulated {
        return None;
    }
    let last = &phases::measured(run.plan).last()?.name;
    let all = &run.recording.variants;
    let missing = all
        .iter()
        .filter(|variant| !phase_names(&variant.repetitions).contains(&last.as_str()));
    let missing: Vec<_> = missing.map(|variant| &variant.label).collect();
    Some(match missing.len() {
        0 => "The run ended early, so these figures are incomplete.".to_owned(),
        count if count == all.len() => format!(
            "The run ended before phase {}, so it has no answer.",
            quoted(last)
        ),
        _ => format!(
            "The run ended early, so these figures are incomplete and lack {}.",
            list(&missing)
        ),
    })
}

/// With `lost_replies`, cachebench causes errors and delays itself, for which nobody should blame the server.
fn dropped_replies(run: &Run<'_>) -> Option<String> {
    let dropping = run
        .asked_phases()
        .into_iter()
        .filter(|phase| loses_replies(phase));
    let names: Vec<String> = dropping.map(|phase| quoted(&phase.name)).collect();
    (!names.is_empty() && run.basis == Basis::Measured)
        .then(|| format!("cachebench itself dropped replies in {} (`lost_replies`), so failures and delays there may not be the server's.", join(&names)))
}

fn unmeasured(run: &Run<'_>) -> Option<String> {
    let subjects = run
        .findings
        .iter()
        .filter_map(|finding| run.subject_of(finding));
    let unknown = subjects.filter(|subject| !is_known(run.recording, subject.selector));
    let unknown: Vec<_> = unknown.collect();
    let titles: Vec<_> = unknown.iter().map(|subject| subject.title()).collect();
    // A simulation computes these metrics, so a run would lack the same ones.
    let needs_server = unknown.iter().any(|subject| {
        use metric::Topic::{Cluster, Reads, Recovery};
        let definition = subject.selector.definition();
        definition.kind == metric::FigureKind::Speed
            || !matches!(definition.topic, Reads | Recovery | Cluster)
    });
    let advice = match run.basis {
        Basis::Simulated if needs_server => " A simulation has no server, so try `cachebench run`.",
        Basis::Measured | Basis::Predicted | Basis::Simulated => "",
        Basis::Steady => {
            " The steady state has no single requests, so simulate them without `--steady`."
        }
    };
    (!titles.is_empty() && !run.is_about(Topic::Application))
        .then(|| format!("Not measured: {}.{advice}", list(&titles)))
}

/// What a figure about memory or about a length does not say by itself.
fn memory(run: &Run<'_>) -> Option<String> {
    let evicting = run.affected(|variant| variant.evicted().unwrap_or(0.0));
    let is_peak = run.deciding_metric() == Some(AnyMetric::Run(RunMeasure::UsedMemory));
    let mut commands = run.plan.loads().flat_map(|load| &load.options.commands);
    let did_not_fit = format!(
        "The keys did not fit into the memory{}",
        run.with_all(&evicting)
    );
    Some(
        if !evicting.is_empty() && commands.any(|command| command.handling.elements.is_some()) {
            did_not_fit
                + ". A collection that is evicted while it is written keeps only its later elements, so these figures may be those of smaller collections."
        } else if !evicting.is_empty() && (is_peak || run.is_about(Topic::Memory)) {
            did_not_fit + ", so the peak memory is only the limit."
        } else if is_peak && sizes::noted(run.recording, "server") == Some("memcached") {
            "memcached needs more, because a simulation lacks its hash table and the rounding of items to chunks.".to_owned()
        } else if run.plan.answers_with(metric::Topic::Length)
            && run
                .plan
                .operations()
                .any(|operation| operation.command().eq_ignore_ascii_case("xadd"))
        {
            "Entries stay in a stream after they are read, so its length is not the backlog of its consumers.".to_owned()
        } else if run.is_about(Topic::Errors)
            && run.basis != Basis::Measured
            && !run.plan.is_on_memcached()
        {
            "No measured phase reads. For the memory of the keys, add `--set answer=server.used_memory`.".to_owned()
        } else {
            return None;
        },
    )
}

/// Words the worst doubt that no other sentence explains. A busy machine explains pauses and most warnings.
fn doubt(run: &Run<'_>, findings: &[Finding]) -> Option<String> {
    if let Some(share) = busy_share(findings) {
        return Some(format!(
            "The machine was too busy to measure speed reliably: cachebench waited for a CPU for up to {:.0}% of the time.",
            100.0 * share
        ));
    }
    let mut doubts = findings.iter().flat_map(|finding| &finding.doubts);
    let told = doubts.clone().find_map(|doubt| match *doubt {
        Doubt::UnequalStarts => Some("The variants had different amounts of free memory, so none is ranked; see the warning.".to_owned()),
        Doubt::SinglePause { variant, length_s } => Some(format!(
            "{} is behind only because of one pause of {}; `repeat` shows whether it happens again.",
            run.variant(variant)?.label,
            Unit::Seconds.format(length_s)
        )),
        _ => None,
    });
    told.or_else(|| {
        doubts
            .any(|doubt| *doubt == Doubt::Warning)
            .then(|| "See the warning about these figures.".to_owned())
    })
}

/// The part of the question that this kind of result cannot answer.
fn coverage(run: &Run<'_>) -> Option<String> {
    if run.basis == Basis::Steady && run.plan.first_flood().is_some() {
        return Some(
            "The steady state does not show what the flood does; leave `--steady` out for that."
                .to_owned(),
        );
    }
    Some(capitalized(&run.plan.unchecked_survival()?) + ".")
}
