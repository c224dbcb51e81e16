//! Writes a fitted model of a cache's traffic as a workload file, with one key space for each key pattern.
//!
//! [`classes`] reduces the classes of keys to a few, [`requests`] says what their requests do, [`sizes`] chooses values that need the
//! memory of the original ones, [`timing`] finds the length of the warm-up, [`fills`] the keys that are written in its place, and
//! [`text`] writes the file with the [`names`] of the key spaces and the [`expectations`].

mod classes;
pub mod collections;
mod expectations;
mod fills;
pub mod names;
mod requests;
mod sizes;
mod text;
mod timing;

use cachebench_formulas::policy::Policy;
use cachebench_formulas::{Model, Pattern};
use cachebench_model::server_memory::ServerMemory;
use cachebench_sizing::advice::ServerKind;
use cachebench_sizing::answer::Order;
use cachebench_sizing::details::{KeySpaceName, PatternResult};
use cachebench_sizing::order::plan::Planned;
use cachebench_sizing::order::start::Beginning;
use cachebench_sizing::predict::predictor::Predictor;
use cachebench_workload::{self as workload, permission};
use classes::Line;
use requests::Requests;
use sizes::Data;
use timing::Timing;

/// The names of the files that a plan writes.
pub const SALE_FILE: &str = "sale.yaml";
pub const SMALL_SALE_FILE: &str = "sale-small.yaml";
/// The name of the workload of a sale, and of its measured phase.
const SALE: &str = "sale";
/// The phase that begins with today's keys.
const START: &str = "start";
/// The key space of the reads that always miss.
const NEVER_STORED: &str = "never-stored";
/// The longest warm-up for today's traffic is a day.
const TODAY_MAX_S: f64 = 86_400.0;
/// The most requests in the scaled-down sale. The embedded server answers them one by one in less than a minute.
const SMALL_REQUESTS: f64 = 500_000.0;
/// Keys are written as used only once if they have at most this chance of a second request. The larger chances are for workloads that
/// would have too many keys otherwise.
const REUSE_IGNORED: [f64; 3] = [0.02, 0.1, 0.3];

/// Traffic, and the cache for which it is written.
#[derive(Debug, Clone)]
pub struct Traffic<'a> {
    model: &'a Model,
    /// The key space of each pattern.
    names: &'a [KeySpaceName],
    /// The server whose memory per key the model has.
    server: ServerMemory,
    policy: Policy,
    /// The room for keys on all masters together in bytes; none without a limit.
    cache_bytes: Option<u64>,
    /// For how long the traffic lasts in seconds, which limits the warm-up.
    length_s: f64,
    /// Whether the cache has room only for that long, and then rejects writes.
    rejects_writes: bool,
    /// How a sale begins; none for today's traffic.
    beginning: Option<&'a Beginning>,
}

/// What a plan has ordered and predicted.
#[derive(Debug, Clone, Copy)]
pub struct Prediction<'a> {
    traffic_factor: f64,
    order: &'a Order,
    patterns: &'a [PatternResult],
    server_kind: ServerKind,
}

/// The model cannot be written as a valid workload.
#[derive(Debug, thiserror::Error)]
#[error("the traffic exceeds what a workload can describe: {0}")]
pub struct TooLarge(String);

/// What a file is for.
#[derive(Debug, Clone, Copy)]
enum Purpose<'a> {
    /// Today's traffic, for any server.
    Today,
    /// The sale, for the ordered nodes.
    Sale(Prediction<'a>),
    /// This share of the sale's keys, for the embedded server.
    SmallSale(Prediction<'a>, f64),
}

/// A key space of the file.
struct Space<'a> {
    name: String,
    pattern: &'a Pattern,
    data: Data,
    requests: Requests,
    lines: Vec<Line>,
    fills: fills::Fills,
}

impl<'a> Prediction<'a> {
    pub fn of(planned: &'a Planned) -> Self {
        Self {
            traffic_factor: planned.answer.question.traffic_factor,
            order: &planned.answer.order,
            patterns: &planned.details.patterns,
            server_kind: planned.details.server_kind,
        }
    }
}

impl<'a> Traffic<'a> {
    /// Today's traffic, which is the `model` of `predictor`, on today's cache.
    pub fn today(predictor: &Predictor, model: &'a Model, names: &'a [KeySpaceName]) -> Self {
        let cache = predictor.cache();
        let ttls = model.patterns.iter().map(|one| one.usage.ttl_s);
        let longest_s = ttls.filter(|ttl_s| ttl_s.is_finite()).fold(0.0, f64::max);
        // Keys that neither expire nor are evicted pile up for as long as they have on today's server.
        let filled_s = cache.age_s
            * if cache.bytes.is_some() {
                timing::SLOW_EVICTION
            } else {
                1.0
            };
        Self {
            model,
            names,
            server: cache.server,
            policy: cache.policy,
            cache_bytes: cache.bytes,
            length_s: filled_s
                .max(cachebench_simulator::miniature::warming::TTLS * longest_s)
                .min(TODAY_MAX_S),
            rejects_writes: false,
            beginning: None,
        }
    }

    /// The traffic of a planned sale on the ordered cache.
    pub fn sale_of(planned: &'a Planned) -> Self {
        let answer = &planned.answer;
        Self {
            model: &planned.sale,
            names: &planned.details.key_spaces,
            server: planned
                .details
                .server_name
                .and_then(ServerMemory::named)
                .unwrap_or(answer.question.server),
            policy: Policy(answer.question.policy.clone()),
            cache_bytes: Some(answer.order.cache_bytes),
            length_s: planned.details.sale_lasts_s,
            rejects_writes: Policy(answer.question.policy.clone()).evicts_nothing(),
            beginning: Some(&planned.beginning),
        }
    }

    /// Returns a workload that sends this traffic.
    pub fn workload(&self) -> Result<String, TooLarge> {
        self.write(Purpose::Today)
    }

    /// Returns a workload that checks `prediction` on the ordered nodes.
    pub fn sale(&self, prediction: Prediction<'_>) -> Result<String, TooLarge> {
        self.write(Purpose::Sale(prediction))
    }

    /// Returns a workload that checks `prediction` on the embedded server. It has a share of the keys, of the requests and of the
    /// memory, so each key is requested, evicted and expires as in the whole sale.
    pub fn small_sale(&self, prediction: Prediction<'_>) -> Result<String, TooLarge> {
        let timing = Timing::of(self);
        let spaces = self.spaces(Purpose::Sale(prediction), timing, REUSE_IGNORED[0]);
        let written = spaces.iter().flat_map(|space| space.fills.iter().flatten());
        let written: f64 = written.map(|count| *count as f64).sum();
        let share = SMALL_REQUESTS / (self.requests_per_s() * timing.total_s() + written);
        self.write(Purpose::SmallSale(
            prediction,
            text::rounded(share.min(1.0), 1),
        ))
    }

    fn has_reads(&self) -> bool {
        self.model.reads_per_s() > 1e-9 * self.requests_per_s()
    }

    fn requests_per_s(&self) -> f64 {
        let of_patterns = self.model.patterns.iter().map(requests_per_s);
        of_patterns.sum::<f64>() + self.model.other_misses_per_s
    }

    fn write(&self, purpose: Purpose<'_>) -> Result<String, TooLarge> {
        let (timing, mut problem) = (Timing::of(self), String::new());
        for reuse_ignored in REUSE_IGNORED {
            let spaces = self.spaces(purpose, timing, reuse_ignored);
            let text = text::workload(self, purpose, timing, &spaces);
            match workload::parse(&text) {
                Ok(_) => return Ok(text),
                Err(problems) => {
                    let first = problems.in_files().next();
                    problem = first
                        .map(|(.., message)| message.to_owned())
                        .unwrap_or_default();
                }
            }
        }
        Err(TooLarge(problem))
    }

    fn spaces(&self, purpose: Purpose<'_>, timing: Timing, reuse_ignored: f64) -> Vec<Space<'a>> {
        let (share, prefix) = match purpose {
            Purpose::Today => (1.0, 0),
            // On a server that is already running, each name begins with that of the workload.
            Purpose::Sale(_) => (1.0, permission::key_prefix(SALE).len()),
            Purpose::SmallSale(_, share) => (share, 0),
        };
        let space = |(pattern, key_space): (&'a Pattern, &KeySpaceName)| {
            let mut lines =
                classes::lines(pattern, share, timing.remembered_s(self), reuse_ignored);
            let fills = fills::of(self, timing, (pattern, share), &mut lines);
            let keys: f64 = lines.iter().map(|line| line.keys(timing.total_s())).sum();
            let name = key_space.name.clone();
            Space {
                data: Data::of(pattern, self.server, prefix + name.len() + 1, keys),
                name,
                pattern,
                requests: Requests::of(&pattern.usage),
                lines,
                fills,
            }
        };
        let spaces = self.model.patterns.iter().zip(self.names).map(space);
        spaces.filter(|space| !space.lines.is_empty()).collect()
    }
}

fn requests_per_s(pattern: &Pattern) -> f64 {
    let classes = pattern.classes.iter();
    classes.map(|class| class.all_touches_per_s()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::loaded::{Loaded, Stated};

    fn fitted_workload(keys: &str, operation: &str) -> String {
        let source = format!(
            "keys: {keys}\nphases: [ mix: {{ order: uniform, {operation}, rate: 2k/s, count: 20k }} ]"
        );
        let stated = Stated {
            server: None,
            sizes: None,
            rules: Default::default(),
            given: Default::default(),
        };
        let requests = Some(workload::parse(&source).unwrap());
        let (loaded, _) =
            Loaded::read(Default::default(), &Default::default(), requests, stated).unwrap();
        let predictor = loaded.fit(1.0, |_, predictor| predictor).unwrap();
        let model = predictor.model();
        Traffic::today(&predictor, &model, &names::of(&model, false))
            .workload()
            .unwrap()
    }

    #[test]
    fn the_number_of_elements_is_marked_as_a_choice() {
        let text = fitted_workload(
            "{ count: 500, type: hash, elements: 7 }",
            "operations: hset",
        );
        let line = text.lines().find(|line| line.contains("elements:"));
        assert!(
            line.unwrap().contains("# chosen to match the memory"),
            "{text}"
        );
        workload::parse(&text).unwrap();
    }

    #[test]
    fn the_workload_of_a_fitted_model_has_the_keys_and_the_rate_of_its_source() {
        let text = fitted_workload("{ count: 500 }", "operations: { get: 1 }, on_miss: set");
        let plan = workload::parse(&text).unwrap();
        let classes = plan
            .first()
            .key_traffic
            .iter()
            .flat_map(|traffic| &traffic.spaces)
            .flat_map(|space| &space.classes);
        let rate: f64 = classes
            .flat_map(|class| &class.later)
            .map(|(_, rate)| rate)
            .sum();
        assert!(
            (450..550).contains(&plan.first().keys.count) && (1800.0..2200.0).contains(&rate),
            "{text}"
        );
    }
}
