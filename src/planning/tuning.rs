//! `cachebench tune` for requests that no model describes well enough: each setting is simulated with the requests themselves.

use cachebench_formulas::policy::Policy as PolicyName;
use cachebench_model::plan::{Capacity, Experiment};
use cachebench_model::recording::cache_timeline::CacheInterval;
use cachebench_model::recording::fates::GroupFates;
use cachebench_model::recording::records::{Recording, Repetition};
use cachebench_model::server_memory::ServerMemory;
use cachebench_simulator::smallest::has_refused_writes;
use cachebench_simulator::{Policy, scaled_plan, simulate, variants};
use cachebench_sizing::tune::answer::{ALL_KEYS, Kind, Loss, MULTIPLES, Remedy, Server, Tuning};
use cachebench_sizing::tune::settings::{self, Settings};
use cachebench_support::input::BadInput;
use cachebench_traces::Traces;

/// The requests after the cache has filled are judged in so many parts.
const PARTS: usize = 3;
/// This share of them does not count, because LFU is still learning which keys are popular, as it does only once on a server.
const LEARNING_SHARE: f64 = 0.25;

/// Requests, and today's server.
pub struct Replay<'a> {
    pub experiment: &'a Experiment,
    pub traces: &'a Traces,
    pub server: ServerMemory,
    pub settings: Settings,
    /// That of all masters together.
    pub maxmemory: u64,
}

impl Replay<'_> {
    /// # Errors
    ///
    /// When the requests cannot be simulated, or have no reads.
    pub fn tune(&self) -> Result<Tuning, BadInput> {
        let today = self.simulate(std::slice::from_ref(&self.settings), &[1.0], true)?;
        let refuses_writes = has_refused_writes(&today.variants[0]);
        let repetition = &today.variants[0].repetitions[0];
        let is_ample = !refuses_writes
            && repetition
                .samples
                .iter()
                .all(|sample| sample.evicted_keys == 0);
        let window = Window::of(self.experiment, repetition)?;
        let best = if is_ample {
            self.settings.clone()
        } else if refuses_writes {
            self.best_settings(&Settings::of(&PolicyName::all_keys().0), &window)?
        } else {
            self.best_settings(&self.settings, &window)?
        };
        let mut compared = vec![self.settings.clone(), best];
        compared.dedup();
        let curves = self.curves(&compared, &window)?;
        let remedy = |kind, index: usize| {
            let (_, misses) = curves[index]
                .iter()
                .find(|(bytes, _)| *bytes == self.maxmemory as f64)?;
            let server = Server::new(
                vec![ALL_KEYS.to_owned()],
                self.maxmemory,
                self.experiment.first().masters(),
                &compared[index],
            );
            Some(Remedy::new(
                kind,
                vec![server],
                [(ALL_KEYS.to_owned(), *misses)].into(),
            ))
        };
        let unchanged = remedy(Kind::Today, 0).ok_or_else(|| {
            BadInput("no key fits into today's memory; check --maxmemory".to_owned())
        })?;
        let remedies: Vec<_> = remedy(Kind::Settings, 1).into_iter().collect();
        let fates = repetition.fates.as_deref();
        let tuning = Tuning {
            losses: fates.map_or_default(|fates| losses(&fates.all, &fates.groups)),
            recommended: remedies.first().unwrap_or(&unchanged).clone(),
            today: unchanged,
            refuses_writes,
            remedies,
            memory_worth: None,
            reads_per_second: window.reads_per_s,
            kept: Vec::new(),
            largest: None,
            longest_ttl_s: None,
            masters: self.experiment.first().masters(),
            caveats: Vec::new(),
            notes: today.warning_sentences(),
            curves,
        };
        Ok(tuning.with_memory_worth())
    }

    fn best_settings(&self, first: &Settings, window: &Window) -> Result<Settings, BadInput> {
        let is_volatile = PolicyName(first.policy.clone()).evicts_only_with_ttl();
        settings::search(first, is_volatile, |candidates| {
            let recording = self.simulate(candidates, &[1.0], false)?;
            Ok(recording
                .repetitions()
                .map(|repetition| window.misses_by_part(repetition))
                .collect())
        })
    }

    /// The misses per second by memory, for one or two `compared` settings.
    fn curves(
        &self,
        compared: &[Settings],
        window: &Window,
    ) -> Result<[Vec<(f64, f64)>; 2], BadInput> {
        let mut curves = [Vec::new(), Vec::new()];
        for (index, repetition) in self
            .simulate(compared, &MULTIPLES, false)?
            .repetitions()
            .enumerate()
        {
            curves[index % compared.len()].push((
                repetition.maxmemory_bytes as f64,
                window.misses_per_s(repetition),
            ));
        }
        Ok(curves)
    }

    /// Simulates each of the `candidates` in each of these `multiples` of today's memory. The candidates vary first.
    fn simulate(
        &self,
        candidates: &[Settings],
        multiples: &[f64],
        follows_fates: bool,
    ) -> Result<Recording, BadInput> {
        let policies: Result<Vec<_>, _> = candidates
            .iter()
            .map(|settings| Policy::named(&settings.text()))
            .collect();
        let size = |multiple: &f64| {
            variants::size(
                Capacity::Bytes((multiple * self.maxmemory as f64) as u64),
                Some(self.server),
            )
        };
        let sizes: Vec<_> = multiples.iter().map(size).collect();
        let mut experiment = self.experiment.clone();
        for plan in experiment.plans_mut() {
            plan.expect.clear();
            plan.stop_if.clear();
            plan.repeat = 1;
            plan.following.wants_fates = follows_fates;
            plan.imply_survival();
        }
        let caches = variants::choose(
            &mut experiment,
            self.traces,
            Some(self.server),
            &policies.map_err(BadInput)?,
            &sizes,
            1.0,
        )?;
        let share = scaled_plan::usual_share(experiment.first(), &caches, 1);
        Ok(simulate(
            &experiment,
            self.traces,
            &caches,
            share,
            Vec::new(),
        )?)
    }
}

/// The reads by which settings are judged: the later ones of the measured phases. Before the first eviction, all settings do the same.
struct Window {
    phases: Vec<usize>,
    /// The share of the reads of these phases that precedes it.
    skipped: f64,
    reads_per_s: f64,
}

impl Window {
    fn of(experiment: &Experiment, today: &Repetition) -> Result<Self, BadInput> {
        let phases = experiment.first().phases.iter().enumerate();
        let mut window = Self {
            phases: phases
                .filter(|(_, phase)| !phase.is_warm_up)
                .map(|(index, _)| index)
                .collect(),
            skipped: 0.0,
            reads_per_s: 0.0,
        };
        let intervals: Vec<_> = window.intervals(today).collect();
        let reads = |intervals: &[&CacheInterval]| {
            intervals
                .iter()
                .map(|interval| interval.reads() as f64)
                .sum::<f64>()
        };
        if reads(&intervals) == 0.0 {
            return Err(BadInput("the source has no reads, so no setting can have fewer misses than another; give a trace or a workload with reads".to_owned()));
        }
        let has_evicted =
            |interval: &&CacheInterval| interval.state.is_some_and(|state| state.evicted_keys > 0);
        let first = intervals.iter().position(has_evicted).unwrap_or(0);
        let filling = reads(&intervals[..first]) / reads(&intervals);
        window.skipped = filling + LEARNING_SHARE * (1.0 - filling);
        window.reads_per_s = reads(&intervals)
            / intervals
                .iter()
                .map(|interval| interval.length_s)
                .sum::<f64>();
        Ok(window)
    }

    fn intervals<'a>(&self, repetition: &'a Repetition) -> impl Iterator<Item = &'a CacheInterval> {
        let timelines = self
            .phases
            .iter()
            .filter_map(|phase| repetition.phases[*phase].cache_timeline.as_ref());
        timelines
            .flat_map(|timeline| &timeline.intervals)
            .filter(|interval| interval.reads() > 0)
    }

    /// Splits the reads after the warm-up into [`PARTS`] equal periods, and returns the miss ratio of each that is not empty.
    fn misses_by_part(&self, repetition: &Repetition) -> Vec<f64> {
        let all: f64 = self
            .intervals(repetition)
            .map(|interval| interval.reads() as f64)
            .sum();
        let mut parts = [(0.0, 0.0); PARTS];
        let mut before = 0.0;
        for interval in self.intervals(repetition) {
            let middle = (before + interval.reads() as f64 / 2.0) / all;
            before += interval.reads() as f64;
            if middle > self.skipped {
                let (misses, reads) = &mut parts
                    [((middle - self.skipped) / (1.0 - self.skipped) * PARTS as f64) as usize];
                *misses += interval.misses as f64;
                *reads += interval.reads() as f64;
            }
        }
        parts
            .into_iter()
            .filter(|(_, reads)| *reads > 0.0)
            .map(|(misses, reads)| misses / reads)
            .collect()
    }

    fn misses_per_s(&self, repetition: &Repetition) -> f64 {
        let ratios = self.misses_by_part(repetition);
        self.reads_per_s * ratios.iter().sum::<f64>() / ratios.len().max(1) as f64
    }
}

/// The `groups` that lose keys, or else `all` keys if they do. Those with the most evictions come first.
fn losses(all: &GroupFates, groups: &[GroupFates]) -> Vec<Loss> {
    let whole = GroupFates {
        name: ALL_KEYS.to_owned(),
        ..all.clone()
    };
    let mut groups: Vec<_> = if groups.is_empty() {
        vec![&whole]
    } else {
        groups.iter().collect()
    };
    groups.retain(|group| group.keys.evicted > 0);
    groups.sort_by_key(|group| std::cmp::Reverse(group.keys.evicted));
    let loss = |group: &GroupFates| Loss {
        pattern: group.name.clone(),
        evicted_share: group.keys.evicted as f64 / (group.keys.evicted + group.keys.expired) as f64,
        eviction_age_s: group
            .eviction_age
            .as_ref()
            .and_then(|age| age.percentile_s(50)),
        ttl_s: group.ttl_s,
    };
    groups.into_iter().map(loss).collect()
}
