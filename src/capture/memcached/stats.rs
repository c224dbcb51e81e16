//! The replies of one memcached to `stats`, `stats slabs`, `stats items` and `stats settings`, each given once or several times.

use std::collections::BTreeMap;

use cachebench_model::plan::memcached_options::PAGE_BYTES;
use cachebench_model::stats::format;
use cachebench_sizing::sample::account::{ReportedMemory, Use};
use cachebench_sizing::sample::capture::{Activity, MasterMemory};
use cachebench_sizing::sample::slabs::{SlabClass, Slabs};

/// Far more than 63 classes have.
const FIELDS_MAX: usize = 20_000;

/// `gat`, `gats` and `mg` with a new TTL are reads, which memcached counts as touches.
pub(super) const HITS: &[&str] = &["get_hits", "touch_hits"];
pub(super) const READS: &[&str] = &["get_hits", "touch_hits", "get_misses", "touch_misses"];
const DELETES_AND_COUNTERS: &[&str] = &[
    "delete_hits",
    "delete_misses",
    "incr_hits",
    "incr_misses",
    "decr_hits",
    "decr_misses",
];
/// A smaller share of doubtful reads cannot move a hit ratio by a point.
const DOUBTFUL_SHARE_MIN: f64 = 0.01;

#[derive(Default)]
pub(super) struct Stats {
    /// The first value of each name, and the last one if there are several.
    numbers: BTreeMap<String, (u64, Option<u64>)>,
    pub(super) version: String,
    pub(super) refuses_writes: bool,
}

impl Stats {
    pub(super) fn add(&mut self, name: &str, value: &str) {
        match (name, value.parse()) {
            ("version", _) => value.clone_into(&mut self.version),
            // This is a counter in `stats`, and a switch in `stats settings`.
            ("evictions", Err(_)) => self.refuses_writes = value == "off",
            (_, Ok(number)) if self.numbers.len() < FIELDS_MAX => {
                self.numbers
                    .entry(name.to_owned())
                    .and_modify(|known| known.1 = Some(number))
                    .or_insert((number, None));
            }
            _ => {}
        }
    }

    /// The earlier and the later value, in whichever order the files were given.
    fn pair(&self, name: &str) -> Option<[u64; 2]> {
        let (first, last) = *self.numbers.get(name)?;
        let is_reversed =
            matches!(self.numbers.get("time"), Some((first, Some(last))) if last < first);
        Some(if is_reversed {
            [last?, first]
        } else {
            [first, last?]
        })
    }

    pub(super) fn get(&self, name: &str) -> Option<u64> {
        Some(
            self.pair(name)
                .map_or(self.numbers.get(name)?.0, |[_, last]| last),
        )
    }

    fn count(&self, name: &str) -> u64 {
        self.get(name).unwrap_or(0)
    }

    pub(super) fn is_of_one_process(&self) -> bool {
        let passed = |name| {
            self.pair(name)
                .map_or(0.0, |[first, last]| last as f64 - first as f64)
        };
        passed("pid") == 0.0
            && (passed("time") - passed("uptime")).abs() <= 2.0
            && passed("cmd_get") >= 0.0
    }

    /// The time between two outputs of `stats`.
    pub(super) fn seconds(&self) -> Option<f64> {
        self.pair("uptime")
            .map(|[first, last]| last as f64 - first as f64)
            .filter(|seconds| *seconds > 0.0)
    }

    /// By how much a counter rose between two outputs, or else since the start.
    fn rise(&self, name: &str) -> u64 {
        self.seconds()
            .and(self.pair(name))
            .map_or(self.count(name), |[first, last]| last.saturating_sub(first))
    }

    /// By how much these counters rose between two outputs, even within a second.
    pub(super) fn difference(&self, names: &[&str]) -> u64 {
        let pairs = names.iter().filter_map(|name| self.pair(name));
        pairs
            .map(|[first, last]| last.saturating_sub(first))
            .fold(0, u64::saturating_add)
    }

    pub(super) fn touch_remark(&self) -> Option<String> {
        let share = self.per_s(&["touch_hits", "touch_misses"])? / self.per_s(READS)?;
        (share >= DOUBTFUL_SHARE_MIN).then(|| format!(
        "{} of the reads are `gat`, `mg` with a TTL, or `touch`, which memcached counts together. A log does not show their new TTLs.",
        format::percent(share)))
    }

    pub(super) fn loss_remark(&self) -> Option<String> {
        let lost = self
            .rise("log_worker_dropped")
            .saturating_add(self.rise("log_watcher_skipped"));
        let when = self
            .seconds()
            .map_or("since its start".to_owned(), |seconds| {
                format!("in {}", format::seconds(seconds))
            });
        (lost > 0).then(|| format!(
        "memcached has dropped {} lines of `watch` {when}, so a log of that time lacks requests. Its options `-o worker_logbuf_size` \
             and `-o watcher_logbuf_size` enlarge the buffers.", format::count(lost)))
    }

    /// Says how many of the reads in a log between two outputs are none, if it names so many `deletions`.
    pub(super) fn false_reads_remark(&self, deletions: u64) -> Option<String> {
        let changes = self.difference(DELETES_AND_COUNTERS);
        let unnamed = changes.saturating_sub(deletions) as f64;
        let share = unnamed / (unnamed + self.difference(READS) as f64);
        (share >= DOUBTFUL_SHARE_MIN).then(|| format!(
        "{} of the reads in the log are really `delete`, `incr` or `decr`, which memcached logs alike, so the log has too many hits \
             or misses. The hit ratio of the sample is not affected.", format::percent(share)))
    }

    pub(super) fn per_s(&self, names: &[&str]) -> Option<f64> {
        let seconds = self.seconds().unwrap_or(self.get("uptime")?.max(1) as f64);
        Some(names.iter().map(|name| self.rise(name) as f64).sum::<f64>() / seconds)
    }

    pub(super) fn commands_per_s(&self) -> Option<f64> {
        self.per_s(&[&["cmd_get", "cmd_set", "cmd_touch"], DELETES_AND_COUNTERS].concat())
    }

    pub(super) fn keys(&self) -> Option<u64> {
        let of_class = |id| {
            self.get(&format!("items:{id}:number"))
                .or(self.get(&format!("{id}:used_chunks")))
        };
        self.get("curr_items").or_else(|| {
            (0..=u8::MAX)
                .filter_map(of_class)
                .reduce(u64::saturating_add)
        })
    }

    pub(super) fn slabs(&self) -> Slabs {
        let evictions = || {
            self.numbers
                .iter()
                .filter(|(name, _)| name.ends_with(":evicted"))
        };
        let [evicted, refused] =
            ["evicted", "outofmemory"].map(|name| move |id: u8| format!("items:{id}:{name}"));
        // In a quiet moment, only the counts since the start show which class is short of memory.
        let seconds = self.seconds().filter(|_| {
            evictions().any(|(_, values)| values.1.is_some())
                && (0..=u8::MAX)
                    .any(|id| self.rise(&evicted(id)) > 0 || self.rise(&refused(id)) > 0)
        });
        let lost = |name: String| seconds.map_or(self.count(&name), |_| self.rise(&name));
        let class = |id: u8| {
            let chunk_bytes = self.get(&format!("{id}:chunk_size"))?;
            let bytes = self
                .count(&format!("{id}:total_pages"))
                .saturating_mul(PAGE_BYTES);
            Some(SlabClass {
                id,
                chunk_bytes,
                bytes,
                free_bytes: self
                    .count(&format!("{id}:free_chunks"))
                    .saturating_mul(chunk_bytes)
                    .min(bytes),
                evicted: evictions().next().map(|_| lost(evicted(id))),
                refused: lost(refused(id)),
                hits: seconds.map_or(0, |_| {
                    HITS.iter()
                        .map(|name| lost(format!("{id}:{name}")))
                        .fold(0, u64::saturating_add)
                }),
                age_s: self
                    .count(&format!("items:{id}:age"))
                    .max(self.count(&format!("items:{id}:evicted_time"))),
                idle_bytes: 0,
            })
        };
        Slabs {
            classes: (0..=u8::MAX).filter_map(class).collect(),
            seconds,
            moves_pages: self.get("slab_automove").map(|mode| mode > 0),
        }
    }

    /// The account of the pages, which are all that the limit covers.
    pub(super) fn memory(&self, slabs: &Slabs, item_bytes: Option<u64>) -> ReportedMemory {
        let (pages, free) = (
            slabs.sum(|class| class.bytes),
            slabs.sum(|class| class.free_bytes),
        );
        let item_bytes = item_bytes.unwrap_or(pages - free);
        ReportedMemory {
            nodes: 1,
            used_bytes: pages.max(item_bytes),
            parts: vec![
                (Use::FreeChunks, free),
                (Use::SlabRounding, (pages - free).saturating_sub(item_bytes)),
            ],
            table_bytes: Some(0),
            evicted_keys: self.count("evictions"),
            has_been_full: self.count("store_no_memory") > 0,
            ..ReportedMemory::default()
        }
    }

    pub(super) fn activity(&self, used_bytes: u64) -> Option<Activity> {
        Some(Activity {
            seconds: self.seconds()?,
            evicted_per_s: self.per_s(&["evictions", "slab_reassign_evictions_nomem"])?,
            expired_per_s: self.per_s(&["reclaimed", "crawler_reclaimed", "get_expired"])?,
            new_keys: self
                .pair("curr_items")
                .map(|[first, last]| last.wrapping_sub(first).cast_signed()),
            uptime_s: self.get("uptime"),
            run_ids: vec![format!(
                "{}-{}",
                self.count("pid"),
                self.count("time").saturating_sub(self.count("uptime"))
            )],
            masters: vec![MasterMemory {
                used_bytes,
                maxmemory_bytes: self.count("limit_maxbytes"),
                keys: None,
                keys_without_ttl: None,
                refused_writes: self.count("store_no_memory"),
            }],
            ..Activity::default()
        })
    }
}
