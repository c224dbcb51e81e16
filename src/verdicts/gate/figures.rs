//! The metrics that are compared with a stored baseline: all of the catalogue that do not depend on speed, with the names under which
//! a user can give them a tolerance.

use crate::difference::runs::Metric;
use cachebench_model::plan::metric::{
    AnyMetric, FigureKind, Part, PhaseMeasure, RunMeasure, Topic,
};
use cachebench_model::plan::{Better, Phase, Plan, Unit};
use cachebench_model::recording::metric::Selector;
use cachebench_workload::Problems;
use cachebench_workload::tolerance::{self, Allowance, Amount};

#[derive(Debug, Clone)]
pub struct Figure {
    /// The name as in `docs/metrics.md`, such as `mix.sessions.hit_ratio` or `server.evicted_keys`.
    pub name: String,
    /// The name in tables and checks, such as `mix.sessions.hit_ratio` or `evicted keys`.
    pub title: String,
    pub metric: AnyMetric,
    /// Whether the value depends on the speed of the machine.
    pub is_speed: bool,
    /// The names of the tolerances that apply, the most specific one first.
    names: Vec<String>,
}

/// The figures of `plan` that a gate can compare. Those of a phase come before those of its key spaces.
pub fn of(plan: &Plan) -> Vec<Figure> {
    listed(plan, false)
}

/// The other metrics that a run of `plan` reports.
pub fn of_speed(plan: &Plan) -> Vec<Figure> {
    listed(plan, true)
}

pub fn depends_on_speed(plan: &Plan, metric: AnyMetric) -> bool {
    let phase = metric.phase().and_then(|index| plan.phases.get(index));
    match (metric, phase) {
        (AnyMetric::Phase(_, Part::Whole, PhaseMeasure::Operations), Some(phase)) => {
            !has_fixed_requests(phase)
        }
        (AnyMetric::Phase(_, _, PhaseMeasure::HighestRate), Some(phase)) => {
            plan.search(&phase.name).is_none()
        }
        (AnyMetric::Phase(_, _, PhaseMeasure::MissRate), _) => true,
        _ => metric.definition().kind == FigureKind::Speed,
    }
}

fn listed(plan: &Plan, is_speed: bool) -> Vec<Figure> {
    let is_wanted = |metric| depends_on_speed(plan, metric) == is_speed;
    let mut figures = Vec::new();
    for (index, phase) in plan.phases.iter().enumerate() {
        let spaces = plan.keys.spaces.iter().enumerate();
        let spaces = spaces.map(|(index, space)| (Part::Space(index), Some(&space.name)));
        for (part, space) in std::iter::once((Part::Whole, None)).chain(spaces) {
            let timed = plan
                .timed_goals()
                .into_iter()
                .filter(|(own, _)| *own == index);
            let measures = PhaseMeasure::usual()
                .chain(timed.map(|(_, measure)| measure))
                .filter(|measure| space.is_none() || measure.is_of_space())
                .filter(|measure| is_wanted(AnyMetric::Phase(index, part, *measure)));
            figures.extend(measures.map(|measure| {
                let name = measure.name();
                let of_space = space.map(|space| format!("{space}.{name}"));
                // An A/B test calls `latency.p99` just `p99`.
                let short = name.strip_prefix("latency.").map(str::to_owned);
                let names = of_space.into_iter().chain([name]).chain(short);
                let names = names.flat_map(|name| [format!("{}.{name}", phase.name), name]);
                let names: Vec<String> = names.collect();
                let name = names.first().cloned().unwrap_or_default();
                Figure {
                    title: name.clone(),
                    name,
                    metric: AnyMetric::Phase(index, part, measure),
                    is_speed,
                    names,
                }
            }));
        }
    }
    let groups = &plan.survival.group_names();
    let mut of_run = RunMeasure::with_groups(groups);
    if plan.follows_fates() {
        of_run.extend(RunMeasure::of_fates(groups.len()));
    }
    of_run.retain(|measure| is_wanted(AnyMetric::Run(*measure)));
    of_run.sort_by_key(|measure| measure.definition().topic != Topic::Survival);
    figures.extend(
        of_run
            .into_iter()
            .map(|measure| of_whole_run(measure, groups, is_speed)),
    );
    // An answer can name any percentile, and a single operation.
    for (name, metric) in &plan.answer {
        if is_wanted(*metric) && figures.iter().all(|figure| figure.metric != *metric) {
            figures.push(Figure {
                name: name.clone(),
                title: name.clone(),
                metric: *metric,
                is_speed,
                names: vec![name.clone()],
            });
        }
    }
    figures
}

/// Whether a trace decides how many requests the phase sends, and not the speed of the server.
pub fn has_fixed_requests(phase: &Phase) -> bool {
    phase.load().is_some_and(|load| {
        load.recorded.is_some() && (load.until.elapsed().is_none() || load.is_open_loop())
    })
}

fn of_whole_run(measure: RunMeasure, groups: &[&str], is_speed: bool) -> Figure {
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
        name: name.clone(),
        title: match measure {
            RunMeasure::EvictedKeys | RunMeasure::BytesPerKey => measure.title(groups),
            _ => name.clone(),
        },
        metric: AnyMetric::Run(measure),
        is_speed,
        names: std::iter::once(name).chain(general).collect(),
    }
}

/// Parses `text`, a tolerance for some figures of `plan` in the command line option `option`.
pub fn allowance(option: &str, text: &str, plan: &Plan) -> Result<Allowance, Problems> {
    let parse =
        |figures: &[Figure]| tolerance::parse(option, text, &names(figures).collect::<Vec<_>>());
    // The error lists only the usual figures, because speed needs more than a tolerance.
    parse(&of(plan)).or_else(|problems| parse(&of_speed(plan)).map_err(|_| problems))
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

    pub fn better(&self) -> Better {
        self.metric.definition().better
    }

    /// Whether the figure is the number of requests of a replay.
    pub(crate) fn is_requests(&self) -> bool {
        matches!(
            self.metric,
            AnyMetric::Phase(_, _, PhaseMeasure::Operations)
        )
    }

    /// The measure, if the figure belongs to one of `phases`.
    pub(crate) fn measure_in(&self, phases: &[usize]) -> Option<PhaseMeasure> {
        match self.metric {
            AnyMetric::Phase(phase, _, measure) if phases.contains(&phase) => Some(measure),
            _ => None,
        }
    }

    pub fn answers_to(&self, allowance: &Allowance) -> bool {
        self.names.contains(&allowance.name)
    }

    /// Returns the metric to compare. If a group of keys has its own tolerance, a gain in other groups does not excuse its loss.
    pub(super) fn compared<'a>(
        &self,
        plan: &'a Plan,
        allowances: &[Allowance],
    ) -> Option<Metric<'a>> {
        let usual = Metric::of(plan, Selector::of(plan, self.metric)?);
        let is_chosen_group =
            matches!(self.leader(), AnyMetric::Run(RunMeasure::GroupSurvivors(_)))
                && allowances
                    .iter()
                    .any(|one| self.names.first() == Some(&one.name));
        Some(Metric {
            is_speed: self.is_speed,
            may_be_traded: usual.may_be_traded && !is_chosen_group,
            ..usual
        })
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
        use PhaseMeasure::{ByteMissRatio, ErrorRate, Errors, HitRatio, Hits, Misses};
        match self.metric {
            AnyMetric::Phase(phase, part, Hits | Misses | ByteMissRatio) => {
                AnyMetric::Phase(phase, part, HitRatio)
            }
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
        let follows_evictions = self.metric == AnyMetric::Run(RunMeasure::Fidelity)
            || self.metric.definition().topic == Topic::Fate;
        self.leader() == other.leader()
            || is_of_longer_trace
            || follows_evictions && is_about_survivors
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
