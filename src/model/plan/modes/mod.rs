//! What each way of using a workload does with each of its settings.
//!
//! `uses.rs` names every field of a plan, so a new one does not compile until it has a row in `table.rs`, and a row has a decision
//! for each mode. `docs/what-works-where.md` is generated from both.

mod manual;
#[rustfmt::skip]
mod table;
mod uses;

use std::ops::Range;

use super::Plan;

/// A way to use a workload other than a plain `run`. The order is that of the decisions in a row of the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    AbTest,
    Simulate,
    /// `cachebench plan` and `cachebench fit`.
    Plan,
    Parts,
    Search,
    Application,
    Memcached,
}

/// A row of the table.
struct Setting {
    /// As messages and the manual call it.
    name: &'static str,
    at: At,
    decisions: [Decision; 7],
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Decision {
    Yes,
    /// The mode follows the setting, but not as `run` does. The text tells the manual how.
    As(&'static str),
    /// The setting cannot change the result of the mode, for this reason.
    Same(&'static str),
    /// The number of requests would depend on the speed of a server, so the mode uses the `nominal_rate`. If the workload has none, the
    /// text says what to write instead.
    AtNominalRate(&'static str),
    /// The text follows a clause such as "`x` cannot be simulated,", and ends with a next step.
    No(&'static str),
    /// The setting is a case of the row above, whose refusal the user gets.
    Above,
}

/// The key of a workload file at which a refusal is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum At {
    Target,
    Client,
    Capacity,
    Keys,
    Values,
    Phases,
    Cycle,
    ReadBack,
    Survival,
}

/// A setting of a plan that a mode refuses.
#[derive(Debug)]
pub struct Refusal {
    pub at: At,
    /// It is none for a setting of the whole workload.
    pub phase: Option<usize>,
    pub message: String,
}

impl Mode {
    /// The error names the first setting of `plan` that this mode refuses.
    pub fn check(self, plan: &Plan) -> Result<(), String> {
        self.check_phases(plan, 0..plan.phases.len())
    }

    /// Like [`Self::check`], if only these `phases` run in this mode, and the others as usual.
    pub fn check_phases(self, plan: &Plan, phases: Range<usize>) -> Result<(), String> {
        let mut all = self.refusals(plan).into_iter();
        let first = all.find(|one| one.phase.is_none_or(|phase| phases.contains(&phase)));
        first.map_or(Ok(()), |refusal| Err(refusal.message))
    }

    pub fn refusals(self, plan: &Plan) -> Vec<Refusal> {
        let refusal = |(decision, one): (Decision, uses::Use)| match decision {
            Decision::No(why) => Some(Refusal {
                at: one.setting.at,
                phase: one.phase,
                message: format!("{} cannot {}, {why}", one.subject(plan), self.verb()),
            }),
            _ => None,
        };
        self.decisions(plan).filter_map(refusal).collect()
    }

    /// Names a setting of `plan` whose requests depend on a rate of `per_s`, if the workload does not give that rate.
    pub fn assumed_rate(self, plan: &Plan, per_s: f64) -> Option<String> {
        if plan.has_given_rate() {
            return None;
        }
        self.decisions(plan).find_map(|(decision, used)| match decision {
            Decision::AtNominalRate(advice) => Some(format!("{} depends on the speed of a server, so {per_s:.0} requests/s were assumed; {advice}", used.subject(plan))),
            _ => None,
        })
    }

    fn decisions(self, plan: &Plan) -> impl Iterator<Item = (Decision, uses::Use)> {
        // The other phases of a workload with a search run as usual.
        let concerns = move |phase: usize| {
            let phase = plan.phases.get(phase);
            self != Self::Search || phase.is_some_and(|phase| phase.search.is_some())
        };
        let all = uses::of(plan).into_iter();
        let used = all.filter(move |row| row.is_used && row.phase.is_none_or(concerns));
        used.map(move |row| (row.setting.decisions[self as usize], row))
    }

    fn verb(self) -> &'static str {
        match self {
            Self::AbTest => "be in an A/B test",
            Self::Simulate => "be simulated",
            Self::Plan => "be a source of `plan` or `fit`",
            Self::Parts => "be in a run in parts",
            Self::Search => "be combined with a search",
            Self::Application => "go to an `application`",
            Self::Memcached => "run on memcached",
        }
    }
}
