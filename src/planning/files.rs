//! Tells apart the files that `cachebench plan` gets, and joins the samples and outputs of INFO among them.

use std::collections::HashSet;
use std::io::{BufRead, Read};
use std::path::{Path, PathBuf};

use super::stale_logs::{self, GivenLog, Relation};
use cachebench_capture::memcached::texts::{self, Texts};
use cachebench_capture::monitoring::{Exports, Format, OutputTimes};
use cachebench_capture::names::WHOLE;
use cachebench_capture::pasted;
use cachebench_capture::rdb;
use cachebench_capture::saved::{Saved, saved};
use cachebench_model::stats::format;
use cachebench_sizing::contents;
use cachebench_sizing::sample::capture::Capture;
use cachebench_sizing::sample::idle_clock::{self, AFTER_LFU};
use cachebench_sizing::sample::key_sample;
use cachebench_support::input::BadInput;
use cachebench_support::input::{decode_start, read_text};
use cachebench_support::{input, json};
use cachebench_traces::trace::LogStart;

/// Enough for a week of outputs of INFO from a few nodes, five minutes apart.
const INFO_BYTES_MAX: usize = 64 << 20;
const INFO_START_BYTES: u64 = 256 << 10;
/// Two files describe the same keys if their numbers of keys differ by less than this factor.
const SAME_KEYS: f64 = 1.3;

/// The sources of a plan, by their kind.
#[derive(Default)]
pub struct Files {
    /// Logs, traces and workloads.
    pub logs: Vec<PathBuf>,
    /// The logs of other captures, which were taken out of `logs`.
    pub stale_logs: Vec<PathBuf>,
    samples: Vec<(PathBuf, Capture)>,
    infos: Vec<String>,
    info_times: OutputTimes,
    /// The exports of a monitoring system while they are read, and afterwards.
    exports: Option<Exports>,
    monitored: Option<Saved>,
    /// The saved replies of a memcached, with the first of their files.
    memcached: Option<(PathBuf, Texts)>,
    is_for_contents: bool,
}

/// What the samples and the outputs of INFO say together.
#[derive(Default)]
pub struct Sampled {
    pub capture: Option<Capture>,
    pub is_dump: bool,
    /// The sample of the running server, if `capture` has the keys of its dump.
    pub live: Option<Capture>,
    /// The outputs of INFO, if there is no sample to which they were added.
    pub info: Option<Saved>,
    /// The reads per second at the busiest time of a history, and the words for that time.
    pub busiest: Option<(f64, String)>,
    pub notes: Vec<String>,
}

impl Files {
    /// For a report of the contents, the samples get [`Capture::weighted`], and need no idle times.
    pub fn for_contents() -> Self {
        Self {
            is_for_contents: true,
            ..Self::default()
        }
    }

    pub(super) fn info(&self) -> Result<Option<Saved>, BadInput> {
        let info = match (self.monitored.clone(), self.infos.is_empty()) {
            (monitored, true) => monitored,
            (None, false) => Some(saved(&self.infos)),
            (Some(Saved { history, .. }), false) => Some(Saved {
                history,
                ..saved(&self.infos)
            }),
        };
        match info.as_ref().and_then(|info| info.flaw) {
            Some(flaw) if !self.is_for_contents => Err(BadInput(flaw.to_string())),
            _ => Ok(info),
        }
    }

    /// Reads a sample or an output of INFO. Its extension and its first bytes tell what a file is.
    pub fn add(
        &mut self,
        path: &Path,
        begin: &[u8],
        file: Box<dyn BufRead + Send>,
    ) -> Result<(), BadInput> {
        let name = path.display();
        if !is_rdb(begin) && texts::is_text(begin) {
            let (_, texts) = self
                .memcached
                .get_or_insert_with(|| (path.to_owned(), Texts::default()));
            return input::decoded(file, begin.len() as u64)
                .and_then(|(_, mut text)| texts.read(&mut text))
                .map_err(|error| BadInput(format!("cannot read {name}: {error}")));
        }
        let text = decode_start(begin).unwrap_or_default();
        if let Some(format) = Format::of(&text) {
            let decoded =
                input::decoded(file, begin.len() as u64).map_err(|error| error.to_string());
            let exports = self.exports.get_or_insert_default();
            return decoded
                .and_then(|(_, file)| exports.begin_file(&name.to_string()).read(format, file))
                .map_err(|error| BadInput(format!("{name}: {error}")));
        }
        // A list of keys may begin with a hash tag, as in `{user}:1`.
        let object = text.trim_start().strip_prefix('{');
        let (is_info, file) = peek_for_info(begin, file);
        let sample = if is_rdb(begin) {
            rdb::read(file, self.is_for_contents).map_err(|error| error.to_string())
        } else if !is_info && object.is_some_and(|rest| rest.trim_start().starts_with(['"', '}'])) {
            key_sample::read(file).map_err(|error| error.to_string())
        } else {
            if is_info {
                let info = read_text(path, INFO_BYTES_MAX, "an output of INFO")
                    .map_err(|error| BadInput(error.to_string()))?;
                self.info_times.add(&name.to_string(), &info);
                self.infos.push(info);
            } else {
                self.logs.push(path.to_owned());
            }
            return Ok(());
        };
        let mut sample = sample.map_err(|error| BadInput(format!("{name}: {error}")))?;
        idle_clock::check(&mut sample);
        if self.is_for_contents && sample.weighted.is_empty() {
            sample.weighted = contents::equally_weighted(&sample);
        }
        self.samples.push((path.to_owned(), sample));
        Ok(())
    }

    /// Makes one history of the exports and one sample of the replies of a memcached, after all files have been added.
    pub fn join_texts(&mut self) -> Result<(), BadInput> {
        self.info_times.check().map_err(BadInput)?;
        self.monitored = self
            .exports
            .take()
            .map(Exports::finish)
            .transpose()
            .map_err(BadInput)?;
        if let Some((path, texts)) = self.memcached.take() {
            let captures = texts.captures()?.into_iter();
            self.samples
                .extend(captures.map(|capture| (path.clone(), capture)));
        }
        match self.is_of_memcached()
            && (!self.infos.is_empty() || self.samples.iter().any(|(_, one)| one.slabs.is_none()))
        {
            true => Err(BadInput(
                "some files are of memcached and some of another server; give those of one cache"
                    .to_owned(),
            )),
            false => Ok(()),
        }
    }

    fn is_of_memcached(&self) -> bool {
        self.samples.iter().any(|(_, one)| one.slabs.is_some())
    }

    /// Leaves out the logs of other captures. Returns warnings about all logs that do not fit.
    pub fn leave_out_stale_logs(&mut self) -> Vec<String> {
        let read = |path: &PathBuf| {
            let start = LogStart::read(input::open(path).ok()?)?;
            Some(GivenLog {
                path: path.clone(),
                start,
            })
        };
        // Beside a sample of the running server, the time of a backup says nothing about a log.
        let has_live = self.samples.iter().any(|(_, capture)| !capture.is_dump());
        let samples = self
            .samples
            .iter()
            .filter(|(_, capture)| capture.is_dump() != has_live);
        let logs = self.logs.iter().filter(|_| !self.samples.is_empty());
        let given: Vec<_> = logs.filter_map(read).collect();
        let closest = |log: &GivenLog| {
            let relations = samples.clone().map(|(path, capture)| {
                (
                    log.relation(path, capture, &given),
                    log.describe(path, capture),
                )
            });
            relations.min()
        };
        let relations: Vec<_> = given.iter().filter_map(closest).collect();
        let stale = relations
            .iter()
            .filter(|(relation, _)| *relation == Relation::Stale);
        // If nothing else shows any traffic, there is no prediction without the stale logs.
        let can_leave_out = self.is_for_contents
            || stale.count() < self.logs.len()
            || samples
                .clone()
                .all(|(_, capture)| capture.sample.hit_ratio.is_some());
        let mut warnings = Vec::new();
        for (log, (relation, age)) in given.iter().zip(relations) {
            match relation {
                // A prediction decides later whether it can do without a slowed log.
                Relation::Fits if self.is_for_contents => {
                    if let Some(slowdown) = samples
                        .clone()
                        .find_map(|(_, capture)| log.slowdown(capture))
                    {
                        self.stale_logs.push(log.path.clone());
                        warnings.push(format!(
                            "{} {slowdown}, so it is left out",
                            log.path.display()
                        ));
                    }
                }
                Relation::Fits => {}
                Relation::Stale if can_leave_out => {
                    self.stale_logs.push(log.path.clone());
                    warnings.push(format!(
                        "{age} and is not part of that capture, so it is left out"
                    ));
                }
                Relation::Stale | Relation::Distant => warnings.push(format!(
                    "{age}; both are used, so the result is wrong if the traffic has changed"
                )),
            }
        }
        warnings.extend(
            samples.filter_map(|(path, capture)| stale_logs::incomplete(path, capture, &given)),
        );
        self.logs.retain(|log| !self.stale_logs.contains(log));
        warnings
    }

    pub fn samples(&self) -> usize {
        self.samples.len()
    }

    pub fn into_sample(mut self) -> Option<Capture> {
        self.samples.pop().map(|(_, sample)| sample)
    }

    /// Joins the samples, which are those of different nodes, with the outputs of INFO.
    pub fn sampled(&mut self) -> Result<Sampled, BadInput> {
        let mut samples = std::mem::take(&mut self.samples);
        for (place, (path, one)) in samples.iter().enumerate() {
            if let Some((other, _)) = samples[..place]
                .iter()
                .find(|(_, other)| have_same_keys(one, other))
            {
                return Err(BadInput(format!(
                    "{} and {} contain the same keys, which would count twice; give one file for each master, and none of a replica. \
                     A file of `cachebench capture` already covers all masters of a cluster",
                    other.display(),
                    path.display()
                )));
            }
        }
        let left_out = |log: &PathBuf| {
            format!(
                "The log {} is not used, because it does not show the traffic of the sample.",
                log.display()
            )
        };
        let mut notes = self.stale_logs.iter().map(left_out).collect();
        // A dump shows the memory better than a sample does.
        let live = choose_kind(&mut samples, self.is_for_contents, &mut notes)?;
        let is_dump = samples.iter().all(|(_, one)| one.is_dump());
        if let [(path, only)] = samples.as_slice()
            && self.logs.is_empty()
            && is_dump
            && !self.is_for_contents
        {
            if only.sample.is_after_lfu {
                return Err(BadInput(format!("{}: {AFTER_LFU}", path.display())));
            }
            rdb::check_accesses(&only.sample)
                .map_err(|error| BadInput(format!("{}: {error}", path.display())))?;
        }
        let mut capture = joined(samples);
        if let Some(capture) = &mut capture {
            capture.slot_share = capture.slot_share.filter(|share| *share < WHOLE);
            if let Some(live) = live.clone() {
                add_counters(capture, live);
            }
        }
        let mut info = self.info()?;
        notes.extend(info.iter().flat_map(info_notes));
        let history = info.as_ref().and_then(|info| info.history.as_ref());
        let busiest = history.map(|history| (history.busiest.reads_per_s, history.busiest_time()));
        if let Some(capture) = &mut capture
            && let Some(info) = info.take()
        {
            add_info(capture, info)?;
        }
        Ok(Sampled {
            is_dump: is_dump && capture.is_some(),
            capture,
            live,
            info,
            busiest,
            notes,
        })
    }
}

/// Whether `file` is an output of INFO, and all of `file`. A question, or the other series of an exporter, can come before the first field.
fn peek_for_info<R: Read>(
    begin: &[u8],
    mut file: R,
) -> (bool, std::io::Chain<std::io::Cursor<Vec<u8>>, R>) {
    let mut start = Vec::new();
    if decode_start(begin).is_some() {
        // Whoever reads the file meets the error again.
        let _ = (&mut file).take(INFO_START_BYTES).read_to_end(&mut start);
    }
    let is_info = !is_rdb(begin) && pasted::is_info(&decode_start(&start).unwrap_or_default());
    (is_info, std::io::Cursor::new(start).chain(file))
}

fn is_rdb(begin: &[u8]) -> bool {
    // The prompt before an output of INFO may begin with `REDISCLI_AUTH=`.
    [&b"REDIS"[..], b"VALKEY"].iter().any(|magic| {
        begin
            .strip_prefix(*magic)
            .is_some_and(|rest| rest.first().is_none_or(u8::is_ascii_digit))
    })
}

/// Whether `file`, whose first bytes are `begin`, is surely a sample, an RDB file, an output of INFO or an export of a monitoring
/// system, and no trace.
pub fn describes_server(begin: &[u8], file: Box<dyn BufRead + Send>) -> bool {
    if Format::of(&decode_start(begin).unwrap_or_default()).is_some() {
        return true;
    }
    let (is_info, file) = peek_for_info(begin, file);
    let file: Box<dyn BufRead + Send> = Box::new(file);
    let decoded = input::decoded(file, begin.len() as u64).ok();
    let schema = decoded.and_then(|(_, mut text)| json::text_field(&mut text, "schema"));
    let is_sample = schema.is_some_and(|schema| schema.starts_with("cachebench.capture/"));
    texts::is_text(begin) || is_sample || is_rdb(begin) && !begin.is_ascii() || is_info
}

fn have_same_keys(one: &Capture, other: &Capture) -> bool {
    let run_ids = |capture: &Capture| {
        capture
            .activity
            .iter()
            .flat_map(|one| one.run_ids.clone())
            .collect::<HashSet<_>>()
    };
    let names: HashSet<&u64> = one.name_hashes.iter().collect();
    let shared = other
        .name_hashes
        .iter()
        .filter(|name| names.contains(name))
        .count() as f64;
    let if_same = (names.len() * other.name_hashes.len()) as f64
        / one.sample.keys.max(other.sample.keys).max(1) as f64;
    one.sample == other.sample
        || !run_ids(one).is_disjoint(&run_ids(other))
        || shared > 10.0 + if_same / 4.0
}

fn is_same_size(keys: f64, other: f64) -> bool {
    (1.0 / SAME_KEYS..SAME_KEYS).contains(&(keys / other))
}

fn joined(samples: Vec<(PathBuf, Capture)>) -> Option<Capture> {
    Capture::joined(samples.into_iter().map(|(_, one)| one).collect())
}

/// Keeps either the samples of running servers or their RDB files. The samples show more, unless only the RDB files have idle times.
/// In that case, or with `prefers_dumps`, the samples are returned, for their counters.
fn choose_kind(
    samples: &mut Vec<(PathBuf, Capture)>,
    prefers_dumps: bool,
    notes: &mut Vec<String>,
) -> Result<Option<Capture>, BadInput> {
    let dumps = samples.iter().filter(|(_, one)| one.is_dump()).count();
    if dumps == 0 || dumps == samples.len() {
        return Ok(None);
    }
    let keys = |is_dump: bool| {
        let chosen = samples.iter().filter(|(_, one)| one.is_dump() == is_dump);
        chosen.map(|(_, one)| one.sample.keys as f64).sum::<f64>()
    };
    let (dumped, sampled) = (keys(true), keys(false));
    if !is_same_size(dumped, sampled) {
        return Err(BadInput(format!(
            "the RDB files contain {} keys, but the sampled server had {}; give either the files of `cachebench capture` or the RDB \
             files of all masters",
            format::count(dumped as u64),
            format::count(sampled as u64)
        )));
    }
    let (dumps, live): (Vec<_>, Vec<_>) = std::mem::take(samples)
        .into_iter()
        .partition(|(_, one)| one.is_dump());
    if prefers_dumps {
        *samples = dumps;
        return Ok(joined(live));
    }
    let has_idle_times =
        |(_, one): &(PathBuf, Capture)| one.sample.sampled.iter().any(|key| key.idle_s.is_some());
    if dumps.iter().all(has_idle_times) && !live.iter().any(has_idle_times) {
        notes.push(
            "The running server did not report idle times, so the keys come from the RDB files."
                .to_owned(),
        );
        *samples = dumps;
        return Ok(joined(live));
    }
    notes.push(
        "The RDB files are not used, because the sample of the running server shows more."
            .to_owned(),
    );
    *samples = live;
    Ok(None)
}

/// Adds what only the running server tells to the keys of its RDB files.
fn add_counters(dump: &mut Capture, live: Capture) {
    dump.sample.maxmemory_bytes = live.sample.maxmemory_bytes;
    dump.sample.maxmemory_policy = live.sample.maxmemory_policy;
    dump.sample.reads_per_s = live.sample.reads_per_s;
    dump.sample.hit_ratio = live.sample.hit_ratio;
    dump.activity = live.activity;
    dump.network_bytes_per_s = live.network_bytes_per_s;
    dump.commands_per_s = live.commands_per_s;
    dump.hot_keys = live.hot_keys;
    dump.unreached_replicas = live.unreached_replicas;
    dump.log_cost = live.log_cost;
    dump.watch = live.watch;
    dump.memory = live.memory;
}

fn info_notes(info: &Saved) -> Vec<String> {
    let of_rates = [
        (
            info.missing_replicas > 0,
            "INFO shows replicas whose reads are missing here. If clients read from them, add their INFO output too.",
        ),
        (
            info.is_since_start && info.history.is_none(),
            "A single INFO output gives only averages since the server started. Save a second one from each master a minute \
             later, at a busy time, and give both.",
        ),
    ];
    let of_rates = of_rates
        .into_iter()
        .filter(|(applies, _)| *applies && info.has_rates);
    info.notes
        .iter()
        .chain(info.history.iter().flat_map(|history| &history.notes))
        .cloned()
        .chain(of_rates.map(|(_, note)| note.to_owned()))
        .collect()
}

fn add_info(capture: &mut Capture, info: Saved) -> Result<(), BadInput> {
    let sample = &mut capture.sample;
    if let Some(keys @ 1..) = info.keys
        && !is_same_size(keys as f64, sample.keys as f64)
    {
        return Err(BadInput(format!(
            "according to INFO there are {} keys, but the other files contain {}; give the outputs of INFO of the same masters, from \
             the same time",
            format::count(keys),
            format::count(sample.keys)
        )));
    }
    sample.maxmemory_bytes = info.maxmemory_bytes.or(sample.maxmemory_bytes);
    if !info.policy.is_empty() {
        sample.maxmemory_policy = info.policy;
    }
    capture.memory = info.memory.or(capture.memory.take());
    if capture.activity.is_none() && info.has_rates && info.reads_per_s > 0.0 {
        sample.reads_per_s = Some(info.reads_per_s);
        sample.hit_ratio = Some(1.0 - info.misses_per_s / info.reads_per_s);
        capture.network_bytes_per_s = info.network_bytes_per_s;
        capture.commands_per_s = info.commands_per_s;
        capture.activity = info.activity;
    }
    Ok(())
}
