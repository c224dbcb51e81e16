//! Estimates the memory and the disk space of a run before it starts.
//!
//! The sizes per key are fitted to the peak resident memory and the files of runs with up to 4 million keys. They include what the
//! allocator keeps, so they are larger than the data structures.

use cachebench_model::plan::Experiment;
use schemars::JsonSchema;
use serde::Serialize;

use super::{key_memory, threads};
use cachebench_loadgen::key_statistics::{FORESEEN_MAX, KEYS_MAX, RETRACED_MAX};
use cachebench_model::limits::{FOLLOWED_KEYS, SURVIVAL_BYTES_PER_KEY};
use cachebench_model::plan::{Capacity, KeyDistribution, Load, Plan, Rate, SurvivalCsv};
use cachebench_traces::traces;
use cachebench_traffic::KeyNames;
use cachebench_workload as workload;

/// The program with its buffers and histograms.
pub(super) const PROCESS_BYTES: f64 = (45 << 20) as f64;
/// The plots and the page of a run with few measurements.
const REPORT_BYTES: f64 = 200e3;
/// The histograms of a phase, and each interval of its timeline, in all files together.
const PHASE_BYTES: f64 = 20e3;
const INTERVAL_BYTES: f64 = 600.0;
/// The rate that stands in for that of a closed loop, in the length of timelines and of long runs.
pub(super) const USUAL_RATE: f64 = 200e3;
/// Number of keys from which the mean length of a row of `survival.csv` is estimated.
const ROWS_SAMPLED: u64 = 256;

/// The memory and the disk space that a run needs, estimated from its plan.
#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
pub struct Needs {
    /// The peak memory of cachebench and of the servers that it starts, in bytes. It lacks their keys if `server_bytes` is null.
    pub memory_bytes: u64,
    /// The memory of the keys in all servers, in bytes; null if it is not known before the run.
    pub server_bytes: Option<u64>,
    /// The part of `memory_bytes` that finding the surviving keys takes.
    pub survival_bytes: u64,
    /// The size of all result files, in bytes.
    pub disk_bytes: u64,
    /// The part of `disk_bytes` that `recording.json` takes.
    pub recording_bytes: u64,
    /// The part of `disk_bytes` that `survival.csv` takes, in the form that the workload asks for.
    pub survival_csv_bytes: u64,
}

impl Needs {
    pub fn of(experiment: &Experiment) -> Self {
        let each = experiment
            .plans()
            .map(|plan| Self::of_one(plan, experiment));
        let largest = each.max_by_key(|needs| (needs.memory_bytes, needs.server_bytes));
        largest.unwrap_or_else(|| Self::of_one(experiment.first(), experiment))
    }

    /// The needs if all variants were like `plan`.
    fn of_one(plan: &Plan, experiment: &Experiment) -> Self {
        let keys = Keys::of(plan);
        let runs = experiment.runs() as f64;
        let phases = runs * plan.loads().map(phase_bytes).sum::<f64>();
        let (survival, columns, csv) = match plan.survival.probe {
            true => (
                survival_bytes(plan, keys, threads(plan)),
                runs * column_bytes(plan, keys),
                runs * keys.all * row_bytes(plan, keys, &experiment.labels()),
            ),
            false => (0.0, 0.0, 0.0),
        };
        let recording = phases * 0.6 + columns;
        let server = server_bytes(plan, keys);
        let own_server = server.filter(|_| !plan.target.is_external());
        // The recording is in memory three times while it is read back: as measured, as text, and as parsed.
        let memory = PROCESS_BYTES
            + own_server.unwrap_or(0.0)
            + survival
            + read_back_bytes(plan, keys, threads(plan))
            + analysis_bytes(plan, keys)
            + 3.0 * recording;
        Self {
            memory_bytes: memory as u64,
            server_bytes: server.map(|bytes| bytes as u64),
            survival_bytes: survival as u64,
            disk_bytes: (REPORT_BYTES + phases + columns + csv) as u64,
            recording_bytes: recording as u64,
            survival_csv_bytes: csv as u64,
        }
    }
}

/// Numbers of different keys in a repetition.
#[derive(Clone, Copy)]
pub(super) struct Keys {
    pub(super) all: f64,
    requested: f64,
    written: f64,
    /// The keys that would be written if no write met the key of another.
    writable: f64,
}

impl Keys {
    pub(super) fn followed(self) -> f64 {
        self.all.min(FOLLOWED_KEYS as f64)
    }

    pub(super) fn of(plan: &Plan) -> Self {
        let all = plan.keys.count as f64;
        let loads = || plan.loads().filter(|load| load.fan_out.is_none());
        let writing = || loads().filter(|load| load.writes());
        Self {
            all,
            requested: loads().map(different_keys).sum::<f64>().min(all),
            written: writing().map(different_keys).sum::<f64>().min(all),
            writable: writing().map(draws).sum::<f64>().min(all),
        }
    }
}

/// Returns how many keys a phase requests. Random draws count as uniform ones, which reach the most keys.
pub(super) fn different_keys(load: &Load) -> f64 {
    let range = load.keys.end.saturating_sub(load.keys.start).max(1) as f64;
    let draws = draws(load);
    match load.order {
        KeyDistribution::Sequential => draws.min(range),
        _ => -range * (-draws / range).exp_m1(),
    }
}

pub(super) fn draws(load: &Load) -> f64 {
    let keys = load.operations.iter().map(|one| one.keys()).max();
    requests(load) * f64::from(keys.unwrap_or(0).max(1))
}

/// Returns the highest number of requests in a phase, which is infinite for a closed loop that ends after a time.
fn requests(load: &Load) -> f64 {
    let count = load
        .until
        .count()
        .map_or(f64::INFINITY, |count| count as f64);
    if let Some(recorded) = &load.recorded {
        let files = recorded.files.iter().map(std::path::PathBuf::as_path);
        let bytes: u64 = files.filter_map(|file| traces::size(file).ok()).sum();
        // Few traces have less than 8 bytes for a request, even compressed.
        return count.min(bytes as f64 / 8.0);
    }
    let in_time = load.until.elapsed().zip(highest_rate(load));
    in_time.map_or(count, |(time, rate)| count.min(time.as_secs_f64() * rate))
}

fn highest_rate(load: &Load) -> Option<f64> {
    match &load.pace {
        Rate::Closed => None,
        Rate::Constant(rate) | Rate::Poisson(rate) => Some(*rate),
        Rate::Profile(steps) => {
            let rates = steps.iter().map(|step| step.from.max(step.to));
            rates.reduce(f64::max)
        }
    }
}

fn phase_bytes(load: &Load) -> f64 {
    let seconds = requests(load) / highest_rate(load).unwrap_or(USUAL_RATE);
    let limit = load.until.elapsed().map(|time| time.as_secs_f64());
    let seconds = seconds.min(limit.unwrap_or(f64::INFINITY));
    // Intervals begin with 10 ms, and are joined when there are about a thousand.
    PHASE_BYTES + (seconds * 100.0).min(1000.0) * INTERVAL_BYTES
}

/// Returns the memory of the keys, with the copies on replicas.
fn server_bytes(plan: &Plan, keys: Keys) -> Option<f64> {
    let all = key_memory::of_generated(plan).filter(|_| !plan.has_trace());
    let of_keys = |count: f64| all.map(|all| all as f64 * count / keys.writable.max(1.0));
    let target = plan.cache_target();
    let (masters, replicas) = target.cluster_size().unwrap_or((1, 0));
    let limit = match workload::eviction::written_limit(plan) {
        Capacity::Bytes(bytes) => Some(bytes as f64 * f64::from(masters)),
        Capacity::Keys(_) | Capacity::AsConfigured => None,
    };
    let data = match plan.capacity {
        // The calibration fills the server even if the phases do not.
        Capacity::Keys(fitting) => of_keys(keys.all.min(fitting as f64)),
        _ => of_keys(keys.written),
    };
    let data = data.into_iter().chain(limit).reduce(f64::min)?;
    Some(data * f64::from(1 + replicas))
}

/// Each further thread has its own record of the accesses to all keys. The fates are those of a sample at most.
fn survival_bytes(plan: &Plan, keys: Keys, threads: u64) -> f64 {
    let further = threads.min(plan.max_clients()).saturating_sub(1);
    keys.all * (SURVIVAL_BYTES_PER_KEY + 16 * further) as f64 + keys.followed() * 56.0
}

pub(super) fn read_back_bytes(plan: &Plan, keys: Keys, threads: u64) -> f64 {
    match plan.read_back {
        true => keys.all * 8.0 * threads as f64 + keys.written * 16.0,
        false => 0.0,
    }
}

/// The distribution over keys and the optimal hit ratio are computed for one phase at a time.
fn analysis_bytes(plan: &Plan, keys: Keys) -> f64 {
    let of_phase = |load: &Load| match load.recorded {
        Some(_) => requests(load).min(RETRACED_MAX as f64) * 50.0,
        None if plan.keys.count > KEYS_MAX => 0.0,
        None => {
            let foreseen = requests(load).min(FORESEEN_MAX as f64);
            4.0 * (keys.all + different_keys(load)) + 13.0 * foreseen
        }
    };
    plan.loads().map(of_phase).fold(0.0, f64::max)
}

/// Returns the size of the data about single keys in the recording of a repetition: two bits for each key, and its rank and number
/// of accesses, which take no room if they rise evenly.
fn column_bytes(plan: &Plan, keys: Keys) -> f64 {
    let numbers = if ranks_are_even(plan) { 0.0 } else { 7.0 };
    keys.all / 3.0 + keys.requested * numbers
}

fn ranks_are_even(plan: &Plan) -> bool {
    plan.loads().all(|load| {
        load.order == KeyDistribution::Sequential
            && load.clients == 1
            && load.operations.len() == 1
            && !load.scattered
    })
}

/// Returns the mean length of a row of `survival.csv`.
fn row_bytes(plan: &Plan, keys: Keys, labels: &[&str]) -> f64 {
    let digits = |number: u64| f64::from(number.max(1).ilog10() + 1);
    let (count, names) = (plan.keys.count, KeyNames::new(&plan.keys));
    let sampled = count.clamp(1, ROWS_SAMPLED);
    let of_key = |place: u64| {
        let key = (2 * place + 1) * count / (2 * sampled);
        let mut name = Vec::new();
        names.append(key, &mut name);
        let groups = plan.survival.groups.iter();
        let groups = groups.filter(|group| group.keys.contains(&key));
        let groups: usize = groups.map(|group| group.name.len() + 1).sum();
        digits(key) + (name.len() + groups.saturating_sub(1)) as f64
    };
    let key = (0..sampled).map(of_key).sum::<f64>() / sampled as f64;
    let label = labels.concat().len() as f64 / labels.len() as f64;
    let rank = digits(keys.requested as u64 / 2) * keys.requested / keys.all.max(1.0);
    // A fate has seven letters, and about half of the keys have a time of six characters.
    let fate = 10.0 * keys.written * keys.followed() / keys.all.max(1.0).powi(2);
    // Eleven separators, and a digit each for the repetition, `written`, `touches` and `present`.
    let plain = label + key + rank + fate + 15.0;
    // What repeats from row to row takes next to no room in a compressed file.
    match plan.survival_csv {
        SurvivalCsv::Plain => plain,
        SurvivalCsv::Gzip => 6.0 + 0.5 * rank,
        SurvivalCsv::Zstd if ranks_are_even(plan) => 2.0,
        SurvivalCsv::Zstd => 2.0 + 0.8 * rank,
        SurvivalCsv::None => 0.0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server_mib(settings: &str, phase: &str) -> Option<u64> {
        let yaml = format!(
            "keys: {{ count: 1M }}\nvalues: {{ fixed: 1000b }}\nphases: [ {phase} ]\n{settings}"
        );
        let needs = Needs::of(&workload::parse(&yaml).unwrap());
        needs.server_bytes.map(|bytes| bytes >> 20)
    }

    #[test]
    fn a_server_needs_memory_for_the_written_keys_up_to_its_limit() {
        let all = server_mib("", "save: {}").unwrap();
        assert!((954..1100).contains(&all), "{all}");
        assert_eq!(server_mib("", "save: { keys: 0..1000 }"), Some(1));
        assert_eq!(server_mib("", "read: {}"), Some(0));
        assert_eq!(server_mib("capacity: { keys: 1000 }", "save: {}"), Some(1));
        assert_eq!(
            server_mib("compare: { maxmemory: [8388608, 16777216] }", "save: {}"),
            Some(16)
        );
        let replay = "replay: { file: t, format: ids }";
        assert_eq!(server_mib("", replay), None);
        assert_eq!(server_mib("capacity: { bytes: 8388608 }", replay), Some(8));
    }
}
