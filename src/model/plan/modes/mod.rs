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
    /// The result is an estimate. The text follows the name of the setting in a warning, and ends with a next step.
    Warns(&'static str),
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

    /// One sentence for each setting of `plan` that makes the result an estimate.
    pub fn warnings(self, plan: &Plan) -> Vec<String> {
        let mut all = Vec::new();
        for (decision, one) in self.decisions(plan) {
            if let Decision::Warns(text) = decision {
                let warning = format!("{} {text}", one.setting.name);
                all.extend((!all.contains(&warning)).then_some(warning));
            }
        }
        all
    }

    /// That of the [`Self::warnings`] which says that the events of `plan` are left out.
    pub fn warning_about_events(self, plan: &Plan) -> Option<String> {
        self.decisions(plan)
            .find_map(|(decision, used)| match decision {
                Decision::Warns(text) if used.setting.name == table::EVENTS.name => {
                    Some(format!("{} {text}", used.setting.name))
                }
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
