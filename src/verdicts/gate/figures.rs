//! The metrics that are compared with a stored baseline: all of the catalogue that do not depend on speed, with the names under which
//! a user can give them a tolerance.

use cachebench_model::SurvivalExt as _;
use cachebench_model::plan::metric::{
    AnyMetric, FigureKind, Part, PhaseMeasure, RunMeasure, Topic,
};
use cachebench_model::plan::{Better, Phase, Plan, Unit};
use cachebench_workload::Problems;
use cachebench_workload::tolerance::{self, Allowance, Amount};

#[derive(Debug, Clone)]
pub struct Figure {
    /// The name in the result of a gate, such as `mix.sessions.hit_ratio`.
    pub name: String,
    pub metric: AnyMetric,
    /// The names of the tolerances that apply, the most specific one first.
    names: Vec<String>,
    /// Whether it is measured only because the phases imply it.
    is_implied: bool,
}

/// The figures of `plan`. Those of a phase come before those of its key spaces.
pub fn of(plan: &Plan) -> Vec<Figure> {
    let mut figures = Vec::new();
    for (index, phase) in plan.phases.iter().enumerate() {
        let spaces = plan.keys.spaces.iter().enumerate();
        let spaces = spaces.map(|(index, space)| (Part::Space(index), Some(&space.name)));
        for (part, space) in std::iter::once((Part::Whole, None)).chain(spaces) {
            let measures = PhaseMeasure::named().filter(|(_, measure)| {
                let is_of_trace = *measure == PhaseMeasure::Operations && has_fixed_requests(phase);
                let is_searched =
                    *measure == PhaseMeasure::HighestRate && plan.search(&phase.name).is_some();
                (measure.definition().kind != FigureKind::Speed || is_of_trace || is_searched)
                    // It changes with the hit ratio, and a tolerance for that must be enough.
                    && *measure != PhaseMeasure::ByteMissRatio
                    && (space.is_none() || measure.is_of_space())
            });
            let timed = plan
                .timed_goals()
                .into_iter()
                .filter(|(own, _)| *own == index && space.is_none());
            let measures = measures
                .map(|(_, measure)| measure)
                .chain(timed.map(|(_, measure)| measure));
            figures.extend(measures.map(|measure| {
                let name = measure.name();
                let of_space = space.map(|space| format!("{space}.{name}"));
                let names = of_space.into_iter().chain([name]);
                let names = names.flat_map(|name| [format!("{}.{name}", phase.name), name]);
                let names: Vec<String> = names.collect();
                Figure {
                    name: names.first().cloned().unwrap_or_default(),
                    metric: AnyMetric::Phase(index, part, measure),
                    names,
                    is_implied: false,
                }
            }));
        }
    }
    let groups = &plan.survival.group_names();
    let mut of_run = Vec::from_iter(RunMeasure::with_groups(groups));
    if plan.follows_fates() {
        of_run.extend(RunMeasure::of_fates(groups.len()));
    }
    let written = plan.written_survival();
    let is_implied = |measure: RunMeasure| {
        measure.definition().topic == Topic::Survival
            && (!written.probe || measure.group() >= Some(written.groups.len()))
    };
    let mut of_run: Vec<Figure> = of_run
        .into_iter()
        .map(|measure| Figure {
            is_implied: is_implied(measure),
            ..of_whole_run(measure, groups)
        })
        .collect();
    of_run.sort_by_key(|one| one.metric.definition().topic != Topic::Survival);
    figures.extend(of_run);
    figures
}

/// Whether a trace decides how many requests the phase sends, and not the speed of the server.
fn has_fixed_requests(phase: &Phase) -> bool {
    phase.load().is_some_and(|load| {
        load.recorded.is_some() && (load.until.elapsed().is_none() || load.is_open_loop())
    })
}

fn of_whole_run(measure: RunMeasure, groups: &[&str]) -> Figure {
    let name = measure.name(groups);
    let general = match measure {
        RunMeasure::GroupSurvivors(_) => Some("survivors"),
        RunMeasure::GroupSurvival(_) | RunMeasure::LostWrites => None,
        RunMeasure::EvictionAge(_) => Some("eviction_age"),
        _ if measure.definition().topic == Topic::Fate => None,
        _ => name.split_once('.').map(|(_, last)| last),
    };
    let general = general.map(str::to_owned);
    Figure {
        is_implied: false,
        name: match measure {
            RunMeasure::EvictedKeys | RunMeasure::BytesPerKey => measure.title(groups),
            _ => name.clone(),
        },
        metric: AnyMetric::Run(measure),
        names: std::iter::once(name).chain(general).collect(),
    }
}

/// Parses `text`, a tolerance for some figures of `plan` in the command line option `option`.
pub fn allowance(option: &str, text: &str, plan: &Plan) -> Result<Allowance, Problems> {
    tolerance::parse(option, text, &names(&of(plan)).collect::<Vec<_>>())
}

/// The names of the tolerances for `figures`, with their units.
pub fn names(figures: &[Figure]) -> impl Iterator<Item = (&str, Unit)> {
    figures.iter().flat_map(|figure| {
        figure
            .names
            .iter()
            .map(|name| (name.as_str(), figure.unit()))
    })
}

impl Figure {
    pub fn unit(&self) -> Unit {
        self.metric.definition().unit
    }

    /// The requests of a trace are work that the application asks for, so fewer are better.
    pub fn better(&self) -> Better {
        match self.is_requests() {
            true => Better::Lower,
            false => self.metric.definition().better,
        }
    }

    /// Whether the figure is the number of requests of a replay.
    pub fn is_requests(&self) -> bool {
        matches!(
            self.metric,
            AnyMetric::Phase(_, _, PhaseMeasure::Operations)
        )
    }

    /// Whether the figure is compared only if it has a tolerance. See [`PhaseMeasure::is_momentary`]. The share of one fate or cause
    /// also rises when that of a worse one falls.
    pub fn is_on_request(&self) -> bool {
        matches!(self.metric, AnyMetric::Phase(_, _, measure) if measure.is_momentary())
            || self.metric.definition().topic == Topic::Fate
            || self.is_implied
    }

    /// The measure, if the figure belongs to one of `phases`.
    pub fn measure_in(&self, phases: &[usize]) -> Option<PhaseMeasure> {
        match self.metric {
            AnyMetric::Phase(phase, _, measure) if phases.contains(&phase) => Some(measure),
            _ => None,
        }
    }

    pub fn answers_to(&self, allowance: &Allowance) -> bool {
        self.names.contains(&allowance.name)
    }

    /// The most specific tolerance that the user has given, and of several equal ones the last.
    pub fn tolerance(&self, allowances: &[Allowance]) -> Option<Amount> {
        let given = |name: &String| allowances.iter().rfind(|one| one.name == *name);
        Some(self.names.iter().find_map(given)?.amount)
    }

    /// Whether a gate always shows the figure, and not only if it has changed.
    pub fn is_main(&self) -> bool {
        use RunMeasure::{BytesPerKey, EvictedKeys, GroupSurvivors, Survivors};
        matches!(
            self.metric,
            AnyMetric::Phase(_, _, PhaseMeasure::HitRatio | PhaseMeasure::HighestRate)
                | AnyMetric::Run(Survivors | GroupSurvivors(_) | EvictedKeys | BytesPerKey)
        )
    }

    /// The metric that stands for this one and for others that measure nearly the same. A tolerance for one of them covers them all.
    pub fn leader(&self) -> AnyMetric {
        use PhaseMeasure::{ErrorRate, Errors, HitRatio, Hits, Misses};
        match self.metric {
            AnyMetric::Phase(phase, part, Hits | Misses) => AnyMetric::Phase(phase, part, HitRatio),
            AnyMetric::Phase(phase, part, ErrorRate) => AnyMetric::Phase(phase, part, Errors),
            AnyMetric::Run(RunMeasure::GroupSurvival(group)) => {
                AnyMetric::Run(RunMeasure::GroupSurvivors(group))
            }
            AnyMetric::Run(RunMeasure::UsedMemory | RunMeasure::FinalMemory) => {
                AnyMetric::Run(RunMeasure::BytesPerKey)
            }
            other => other,
        }
    }

    /// Whether a tolerance for `other` stands in for one of this figure. Whoever accepts other hits or survivors accepts that other
    /// keys are evicted.
    pub(crate) fn is_covered_by(&self, other: &Self) -> bool {
        let is_about_survivors = matches!(
            other.leader(),
            AnyMetric::Phase(_, _, PhaseMeasure::HitRatio)
                | AnyMetric::Run(RunMeasure::Survivors | RunMeasure::GroupSurvivors(_))
        );
        // Whoever accepts a longer trace accepts its misses. The hit ratio still judges them.
        let is_of_longer_trace = matches!(
            (self.metric, other.metric),
            (
                AnyMetric::Phase(phase, _, PhaseMeasure::Misses),
                AnyMetric::Phase(same, _, PhaseMeasure::Operations)
            ) if phase == same
        );
        self.leader() == other.leader()
            || is_of_longer_trace
            || self.metric == AnyMetric::Run(RunMeasure::Fidelity) && is_about_survivors
    }

    /// Whether the figure counts failures, which the user can limit instead.
    pub(crate) fn is_failure(&self) -> bool {
        counts_failures(self.metric)
    }
}

pub fn counts_failures(metric: AnyMetric) -> bool {
    let definition = metric.definition();
    definition.kind == FigureKind::Errors
        || matches!(definition.topic, Topic::Values | Topic::ReadBack)
}
