//! Words the reasons for which a difference has no verdict, for gates, comparisons and trends.

use cachebench_verdicts::difference::{Difference, Doubt, Margin, Omission};

/// The verdict of a comparison or a trend.
pub(crate) fn word(difference: Difference) -> &'static str {
    match difference {
        Difference::Better => "better",
        Difference::Worse | Difference::Missing => "worse",
        Difference::Different | Difference::Within(Margin::Trade) => "different",
        Difference::Same | Difference::Within(_) => "same",
        Difference::Unclear(_) | Difference::NotCompared(_) => "unclear",
    }
}

/// The end of a sentence that begins with the change and "but".
pub(crate) fn doubt(doubt: Doubt) -> &'static str {
    match doubt {
        Doubt::Chance | Doubt::Luck => "there are too few repetitions to rule out chance",
        Doubt::BusyMachine => "the machine was too busy",
        Doubt::Warning => "the slower run has a warning about this metric",
        Doubt::FailedRequests => "failed requests have made the better value look good",
        Doubt::OtherRelease => {
            "the baseline is from a release of cachebench whose results differ, so record it again"
        }
        Doubt::LimitedSearch => "the search was limited by this machine, not by the server",
    }
}

/// What follows the name of a metric that was not compared.
pub(crate) fn omission(omission: Omission) -> &'static str {
    match omission {
        Omission::Varies => "varies between runs, so it needs a --tolerance",
        Omission::NotMeasured => "has no value in this run",
        Omission::NeverReached => "was never reached in the baseline",
        Omission::OtherMemory => "a simulation counts memory in another way than a server",
        Omission::FollowsChange => "follows from a changed setting or trace",
        Omission::OtherMachine => "the runs were on different machines",
        Omission::OtherPath => "only one run shared a core with its server, or used a Unix socket",
        Omission::Batched => "the commands of a log were sent in batches",
        Omission::VirtualClock => {
            "the virtual clock is for exact results, so write `clock: real` to measure speed"
        }
        Omission::ShortPhase => "the phase was too short to be timed, so give it more requests",
        Omission::JudgedOtherwise => "a related tolerance or an objective judges it",
        Omission::OnRequest => "needs a --tolerance, or a place in `answer`",
        Omission::WarmUp => "belongs to a warm-up",
        Omission::Speed => "depends on speed, so it needs an A/B test",
    }
}
