//! Says when the worst second was, and whether the variant with the fewest misses has the higher peak, since the peak is what
//! overloads a database.

use super::run::Run;
use super::subject::Subject;
use cachebench_model::plan::Dimension;
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure};
use cachebench_model::stats::format;
use cachebench_verdicts::findings::ranking::{
    contenders, differs, is_optimal, leaders, unfairness,
};

/// The largest of many random counts scatters by less than the root of the count, so chance rarely
/// puts two peaks this many standard deviations apart.
const DEVIATIONS: f64 = 3.0;

pub(super) fn tell(run: &Run<'_>) -> Option<String> {
    reversal(run).or_else(|| moment(run))
}

/// Says when the highest peak of misses came, if the answer is about that.
fn moment(run: &Run<'_>) -> Option<String> {
    let AnyMetric::Phase(phase, Part::Whole, PhaseMeasure::PeakMisses) = run.deciding_metric()?
    else {
        return None;
    };
    let peaks = run.variants.iter().flat_map(|variant| {
        let repetitions = variant.record.repetitions.iter();
        repetitions.filter_map(|repetition| {
            Some((
                variant.label,
                repetition.phases.get(phase)?.peak_misses.as_ref()?,
            ))
        })
    });
    let peaks: Vec<_> = peaks.collect();
    let (_, peak) = *peaks.iter().max_by_key(|(_, peak)| peak.count)?;
    let tied = peaks
        .iter()
        .filter(|(_, own)| (own.count, own.second) == (peak.count, peak.second));
    let mut labels: Vec<&str> = tied.map(|(label, _)| *label).collect();
    labels.dedup();
    let when = match peak.second? {
        0 => "at the start of the phase".to_owned(),
        second => format!("{} into the phase", format::seconds(second as f64)),
    };
    Some(format!(
        "The highest peak came {when}{}.",
        run.with(&labels)
    ))
}

fn reversal(run: &Run<'_>) -> Option<String> {
    let deciding = run.deciding_metric()?;
    let AnyMetric::Phase(phase, Part::Whole, total) = deciding else {
        return None;
    };
    let (measure, things) = match total {
        PhaseMeasure::Misses | PhaseMeasure::Hits | PhaseMeasure::HitRatio => {
            (PhaseMeasure::PeakMisses, "misses")
        }
        PhaseMeasure::Queries => (PhaseMeasure::PeakQueries, "database queries"),
        _ => return None,
    };
    let metric = AnyMetric::Phase(phase, Part::Whole, measure);
    if !has_common_rate(run, phase)
        || !unfairness(run.recording).is_empty()
        || run.plan.answer_metrics().any(|named| named == metric)
    {
        return None;
    }
    let peak = Subject::of(run.plan, metric)?;
    let total = Subject::of(run.plan, deciding)?;
    let [by_total, by_peak] = [&total, &peak].map(|subject| {
        let mut values = contenders(run.recording, subject.selector);
        values.retain(|value| !is_optimal(&run.recording.variants[value.variant]));
        values
    });
    // A tie in the totals hides a difference in the peaks just as well.
    let ahead = &by_total[..leaders(run.recording, total.selector, &by_total)];
    let by_peak = run.entries(&by_peak);
    let highest = by_peak.iter().rfind(|entry| {
        ahead
            .iter()
            .any(|leader| leader.variant == entry.variant.index)
    })?;
    let (winner, calmest) = (highest.variant, by_peak.first()?);
    let (high, low) = (highest.value, calmest.value);
    if high - low <= DEVIATIONS * (high + low).sqrt()
        || !differs(peak.selector, winner.record, calmest.variant.record)
    {
        return None;
    }
    Some(format!(
        "But the worst second had {} {things} with {}, and only {} with {}.",
        peak.format(high),
        winner.label,
        peak.format(low),
        calmest.variant.label
    ))
}

/// Whether the workload says how many requests a second has, and says the same for all variants.
/// Otherwise the peak follows from the speed of a server or from an assumed rate.
fn has_common_rate(run: &Run<'_>, phase: usize) -> bool {
    let load = run.plan.phases.get(phase).and_then(|phase| phase.load());
    !run.experiment.varies(Dimension::RATE)
        && (run.plan.has_given_rate() || load.is_some_and(|load| load.is_open_loop()))
}
