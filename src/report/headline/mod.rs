//! The answer to a workload's question, in two or three sentences.
//!
//! What it is about follows from the metrics and objectives of the workload, from what its variants vary and from what happened
//! ([`topic`]). What went wrong, such as failed requests and lost writes, is always part of it ([`faults`]).

mod application;
mod balance;
mod draft;
mod fates;
mod faults;
mod groups;
mod highest_rate;
mod hit_ratio;
mod lost_writes;
mod memory;
mod model;
mod objective;
mod outage;
pub(super) mod phases;
mod ranking;
mod replica_lag;
mod replies;
mod resize;
mod run;
mod set_up;
mod size_search;
mod speed;
mod stalls;
mod steady_state;
pub(super) mod subject;
mod survival;
mod topic;
mod warm_log;
mod words;
mod worst_second;

pub(crate) use self::faults::{EVICTED_OTHERS, not_ranked};
pub(crate) use self::model::{Headline, Rating, busy_share, has_outage, has_stalls};
pub use self::model::{Series, Topic};
pub use self::phases::measured as measured_phases;
pub(crate) use self::run::labels_of;
pub(crate) use self::words::capitalized;

use self::draft::Draft;
use self::run::Run;
use self::subject::Subject;
use super::figures::{VariantFigures, variants_of};
use cachebench_model::plan::metric::{AnyMetric, Part};
use cachebench_model::recording::records::Recording;
use cachebench_verdicts::findings::Basis;

pub fn of(recording: &Recording) -> Headline {
    with_figures(recording, &variants_of(recording))
}

/// Returns the sentence about the busiest node of a cluster, if its share is far above an even one.
pub fn imbalance(recording: &Recording) -> Option<String> {
    let figures = variants_of(recording);
    let labels = labels_of(recording);
    let run = Run::new(recording, &figures, &labels);
    if run.is_compared {
        return None;
    }
    balance::imbalance(&run)
}

/// Like [`of`], for a caller that has the figures of the recording's variants.
pub(super) fn with_figures(recording: &Recording, figures: &[VariantFigures]) -> Headline {
    let labels = labels_of(recording);
    let run = Run::new(recording, figures, &labels);
    if run.variants.is_empty() {
        let nothing = if recording.any_phase(|phase| phase.blocked > 0) {
            "Nothing was measured, because all requests were still waiting for data at the end."
        } else {
            "Nothing was measured, because the run ended before a phase sent requests."
        };
        return Headline {
            sentences: vec![nothing.to_owned()],
            ..Headline::default()
        };
    }
    let mut draft = Draft::default();
    let named = Subject::named_by(run.plan);
    let sized =
        size_search::tell(&run, &mut draft).or_else(|| objective::tell_smallest(&run, &mut draft));
    let has_goal = sized.is_some();
    draft.goals = objective::limits(run.plan, has_goal);
    match named.first() {
        _ if has_goal => {
            let told = sized.and_then(|one| one.metric);
            for subject in named.iter().filter(|one| one.metric != told) {
                let listed = ranking::list(&run, subject, &mut draft);
                draft.add(listed);
            }
        }
        Some(first) => {
            draft.topic = first.topic();
            let others = named
                .iter()
                .filter(|one| !fates::tell_age(&run, one, &mut draft));
            tell_named(&run, &Vec::from_iter(others.cloned()), &mut draft);
            highest_rate::tell_limits(&run, &mut draft);
        }
        None if highest_rate::tell(&run, &mut draft) => draft.topic = Topic::Speed,
        None => {
            draft.topic = topic::choose(&run);
            tell(&run, &mut draft);
        }
    }
    if !has_goal {
        draft.say(objective::met_only_with(&run));
        let reversed = worst_second::reversal(&run, &mut draft);
        draft.say(reversed.or_else(|| worst_second::moment(&run, &draft)));
    }
    add_other_phases(&run, &mut draft);
    if !steady_state::tell(&run, &mut draft) && !warm_log::tell(&run, has_goal, &mut draft) {
        set_up::tell(&run, has_goal, &mut draft);
    }
    fates::tell(&run, &mut draft);
    let lag = replica_lag::longest(&run, &mut draft);
    draft.add(lag);
    stalls::tell(&run, &mut draft);
    replies::tell(&run, &mut draft);
    replies::tell_aborts(&run, &mut draft);
    memory::tell(&run, &mut draft);
    faults::tell(&run, &mut draft);
    draft.finish()
}

/// Shows the deciding metric in every measured phase. The last phase alone would hide a dip, such as that during a crawl.
fn add_other_phases(run: &Run<'_>, draft: &mut Draft) {
    let deciding = draft.series.first().and_then(|series| series.metric);
    // Operations are numbered within their phase, so they cannot be followed across phases.
    let Some(AnyMetric::Phase(_, part @ (Part::Whole | Part::Space(_)), measure)) = deciding else {
        return;
    };
    if !run.is_compared
        || !matches!(
            draft.topic,
            Topic::HitRatio | Topic::Speed | Topic::Delivery | Topic::Application
        )
    {
        return;
    }
    let measured = phases::measured(run.plan);
    for (index, phase) in run.plan.phases.iter().enumerate() {
        if measured.iter().any(|other| other.name == phase.name)
            && let Some(subject) = Subject::of(run.plan, AnyMetric::Phase(index, part, measure))
        {
            draft.add_extra(run, &subject);
        }
    }
}

fn tell(run: &Run<'_>, draft: &mut Draft) {
    match draft.topic {
        Topic::Survival => survival::tell(run, draft),
        Topic::HitRatio => hit_ratio::tell(run, draft),
        Topic::Outage => outage::tell(run, draft),
        Topic::Resize => resize::tell(run, draft),
        Topic::Balance => balance::tell(run, draft),
        Topic::Application => application::tell(run, draft),
        Topic::Delivery => speed::tell_deliveries(run, draft),
        Topic::Errors => faults::tell_absence(run, draft),
        Topic::Memory => speed::tell_memory(run, draft),
        Topic::Speed => speed::tell(run, draft),
        Topic::Nothing => {}
    }
}

/// Gives the metrics that the workload names. The first one decides which variant is the best.
fn tell_named(run: &Run<'_>, named: &[Subject<'_>], draft: &mut Draft) {
    let before = outage::tell_change(run, named, draft);
    // "No clear difference" in a quiet phase would read as if a later phase had changed nothing.
    let is_reference = |first: &Subject<'_>| {
        !ranking::tells_apart(run, first)
            && named
                .iter()
                .any(|other| other.noun == first.noun && ranking::tells_apart(run, other))
    };
    // The same metric of several key spaces can be weighed against each other.
    let are_parts = before.is_none()
        && named.len() > 1
        && named
            .iter()
            .all(|one| one.noun == named[0].noun && one.phase == named[0].phase);
    let loss = are_parts.then(|| ranking::greatest_loss(run, named, draft));
    if let Some(loss) = loss.flatten() {
        draft.say(loss);
    } else if run.is_compared || before.is_some() {
        for (index, subject) in named.iter().enumerate() {
            let sentence = match index {
                _ if before.is_some_and(|place| index == 0 || index == place) => None,
                0 if !is_reference(subject) => ranking::rank(run, subject, draft),
                _ => {
                    let trade_off = are_parts
                        .then(|| ranking::trade_off(run, std::slice::from_ref(subject), draft));
                    trade_off
                        .flatten()
                        .or_else(|| ranking::list(run, subject, draft))
                }
            };
            draft.say(sentence);
        }
    } else {
        for alike in named.chunk_by(|a, b| a.noun == b.noun) {
            let sentence = ranking::side_by_side(run, alike, draft);
            draft.say(sentence);
        }
    }
    let missing = named.iter().filter(|one| !run.has_measured(one));
    let missing: Vec<String> = missing.map(Subject::title).collect();
    if !missing.is_empty() {
        let advice = match Basis::of(run.recording) {
            Basis::Measured => "",
            Basis::Simulated => " A simulation has no server, so try `cachebench run`.",
            Basis::Steady => {
                " The steady state has no single requests, so simulate them without `--steady`."
            }
        };
        draft.say(format!("Not measured: {}.{advice}", words::list(&missing)));
    }
    if draft.topic != Topic::Outage {
        if outage::interruption(run).is_some() {
            outage::cite_recovery(run, draft);
        }
        match outage::empty_master(run) {
            Some(cause) => draft.begin_with(cause),
            None => draft.add(outage::interruption(run)),
        }
    }
    let replaced = outage::new_master(run, draft);
    draft.say(replaced);
}
