//! Makes a sample from what one memcached replies to `stats` and `lru_crawler metadump`.

use std::collections::BTreeMap;
use std::io::{self, BufRead};

use cachebench_model::stats::format;
use cachebench_sizing::sample::capture::{CHANCE_MAX, Capture, WeightedKey};
use cachebench_sizing::sample::key_sample::{KeySample, SCHEMA, SampledKey};
use cachebench_sizing::sample::slabs::{SlabClass, Slabs};
use cachebench_support::input::{BadInput, decode_start};
use cachebench_support::lists::applying;
use cachebench_traces::key_pattern;
use cachebench_traces::trace::memcached_watch::{field, key, next_line};

use super::stats::{HITS, READS, Stats};
use crate::names::{self, Content};

/// Maximum number of sampled keys.
pub const KEYS_MAX: usize = 100_000;

/// The figures by which a table without its heading is recognized.
const OWN_NAMES: [&str; 4] = [
    "accepting_conns",
    "pointer_size",
    "curr_items",
    "limit_maxbytes",
];
/// Bounds the memory for a file of headings.
const SERVERS_MAX: usize = 1000;

/// A line of a metadump. Its times are Unix times.
struct Item {
    name: Vec<u8>,
    expires_s: Option<u64>,
    accessed_s: u64,
    class: u8,
    bytes: u32,
}

impl Item {
    fn of(line: &str) -> Option<Self> {
        Some(Self {
            name: key(line).filter(|_| line.starts_with("key="))?,
            expires_s: field(line, "exp")?.parse().ok().filter(|at| *at > 0),
            accessed_s: field(line, "la")?.parse().ok()?,
            class: field(line, "cls")?.parse().ok()?,
            bytes: field(line, "size")?.parse().ok()?,
        })
    }
}

/// The name and the value in `STAT pid 1`, in `pid: 1` of memcstat, or in `pid 1` of memcached-tool.
fn stat(line: &str) -> Option<(&str, &str)> {
    if let Some(rest) = line.strip_prefix("STAT ") {
        return rest.split_once(' ');
    }
    let (name, value) = line.split_once([' ', '\t'])?;
    let is_name = name
        .bytes()
        .all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b':'));
    is_name.then(|| (name.trim_end_matches(':'), value.trim_start()))
}

/// The address in the heading that memcached-tool or memcstat prints before the figures of a server.
fn heading(line: &str) -> Option<String> {
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        [address, "Field", "Value"] => Some(address.strip_prefix('#')?.to_owned()),
        ["Server:", host, port] => {
            let port: u16 = port.strip_prefix('(')?.strip_suffix(')')?.parse().ok()?;
            Some(format!("{host}:{port}"))
        }
        _ => None,
    }
}

/// Whether this reply to `lru_crawler metadump` asks to try again: the crawler is freeing expired items, or the hash table is growing.
pub(super) fn is_busy(line: &str) -> bool {
    line == "BUSY" || line.starts_with("BUSY currently") || line.starts_with("ERROR locked")
}

fn refuses_dump(line: &str) -> bool {
    is_busy(line)
        || [
            "ERROR metadump",
            "ERROR cannot pipeline",
            "CLIENT_ERROR lru crawler",
            "BADCLASS ",
        ]
        .iter()
        .any(|start| line.starts_with(start))
}

/// Whether a file that begins like this has such replies.
pub fn is_text(begin: &[u8]) -> bool {
    let text = decode_start(begin).unwrap_or_default();
    let is_figure = |line: &str| {
        stat(line).is_some_and(|(name, value)| {
            value.parse::<u64>().is_ok() && (line.starts_with("STAT ") || OWN_NAMES.contains(&name))
        })
    };
    let mut lines = text
        .lines()
        .map(str::trim)
        .filter(|line| !matches!(*line, "" | "OK"));
    let is_dump_without_keys = lines.clone().next().is_some()
        && lines
            .clone()
            .all(|line| line == "END" || refuses_dump(line));
    is_dump_without_keys
        || lines.any(|line| is_figure(line) || heading(line).is_some() || Item::of(line).is_some())
}

/// The replies so far.
#[derive(Default)]
pub struct Texts {
    pub(super) stats: Stats,
    /// The address of the server of `stats`, if a heading has named it, and the figures under other headings.
    address: Option<String>,
    others: BTreeMap<String, Stats>,
    /// The last reply that has refused a metadump.
    refusal: Option<String>,
    /// The items with the lowest hashes. They are a fair sample even if the crawler meets an item twice.
    items: BTreeMap<u64, Item>,
    has_dropped_items: bool,
    is_dump_open: bool,
    /// Whether the dump is in the order of the hash table, so that its start is a fair sample too.
    pub(super) is_shuffled: bool,
}

impl Texts {
    pub fn read(&mut self, text: &mut dyn BufRead) -> io::Result<()> {
        let mut line = Vec::new();
        while next_line(text, &mut line)? {
            self.add(&String::from_utf8_lossy(&line));
            if self.others.len() >= SERVERS_MAX {
                return Err(io::Error::other(format!(
                    "it names more than {SERVERS_MAX} servers; give fewer at a time"
                )));
            }
            line.clear();
        }
        Ok(())
    }

    /// Returns whether the line has a figure or an item.
    pub(super) fn add(&mut self, line: &str) -> bool {
        let line = line.trim();
        if let Some((name, value)) = stat(line) {
            self.stats.add(name, value);
        } else if let Some(item) = Item::of(line) {
            self.items
                .insert(xxhash_rust::xxh3::xxh3_64(&item.name), item);
            self.has_dropped_items |=
                self.items.len() > KEYS_MAX && self.items.pop_last().is_some();
            self.is_dump_open = true;
        } else if let Some(address) = heading(line) {
            if let Some(previous) = self.address.replace(address.clone()) {
                self.others
                    .insert(previous, std::mem::take(&mut self.stats));
                self.stats = self.others.remove(&address).unwrap_or_default();
            }
        } else {
            if refuses_dump(line) {
                self.refusal = Some(line.to_owned());
            }
            self.is_dump_open &= line != "END";
            return false;
        }
        true
    }

    fn dumped_keys(&self) -> u64 {
        match self
            .items
            .last_key_value()
            .filter(|_| self.has_dropped_items)
        {
            Some((highest, _)) => (KEYS_MAX as f64 * u64::MAX as f64 / *highest as f64) as u64,
            None => self.items.len() as u64,
        }
    }

    fn now_s(&self) -> u64 {
        self.items
            .values()
            .map(|item| item.accessed_s)
            .chain(self.stats.get("time"))
            .max()
            .unwrap_or(0)
    }

    fn weighted(&self, weight: f64) -> Vec<WeightedKey> {
        let (now_s, names) = (
            self.now_s(),
            Vec::from_iter(self.items.values().map(|item| item.name.clone())),
        );
        let weighted = |(item, pattern): (&Item, String)| WeightedKey {
            key: SampledKey {
                pattern,
                idle_s: Some((now_s - item.accessed_s) as f64),
                frequency: None,
                memory_bytes: item.bytes.into(),
                ttl_s: item.expires_s.map(|at| at.saturating_sub(now_s) as f64),
            },
            weight,
            name: Some(key_pattern::printable_name(&item.name)),
        };
        self.items
            .values()
            .zip(key_pattern::patterns(&names))
            .map(weighted)
            .collect()
    }

    fn slabs(&self, weight: f64) -> Slabs {
        let (mut slabs, now_s) = (self.stats.slabs(), self.now_s());
        if let Some(least_s) = slabs.neediest().map(SlabClass::far_older_s) {
            for class in &mut slabs.classes {
                let idle = self.items.values().filter(|item| {
                    item.class == class.id && (now_s - item.accessed_s) as f64 >= least_s
                });
                class.idle_bytes = idle
                    .map(|item| weight * class.chunk_bytes.max(item.bytes.into()) as f64)
                    .sum::<f64>() as u64;
            }
        }
        slabs
    }

    fn remarks(&self, keys: u64, slabs: &Slabs) -> Vec<String> {
        let (stats, dumped) = (&self.stats, self.dumped_keys());
        let is_fair_part = self.is_shuffled && self.is_dump_open;
        let differs = dumped > 0
            && !is_fair_part
            && !(1.0 / CHANCE_MAX..CHANCE_MAX).contains(&(keys as f64 / dumped as f64));
        let difference = format!(
            "The metadump has {} keys, but the server counts {}. The dump is incomplete or from another time, or many keys have expired, so the figures by pattern may be wrong.",
            format::count(dumped),
            format::count(keys)
        );
        let all = [
            (differs, difference.as_str()),
            (
                self.is_dump_open && !is_fair_part && !differs,
                "The metadump does not end with END, so keys may be missing.",
            ),
            (
                dumped > 0 && stats.get("time").is_none(),
                "Without `stats`, TTLs and idle times count from the latest access in the metadump.",
            ),
            (
                stats.get("uptime").is_some() && stats.seconds().is_none(),
                "One output of `stats` gives only averages since the server started. Save a second one a minute later, and give both.",
            ),
            (
                keys > 0
                    && stats.get("evictions") != Some(0)
                    && slabs.classes.iter().all(|class| class.evicted.is_none()),
                "To see which slab classes evict, give the outputs of both `stats slabs` and `stats items`.",
            ),
            (
                stats
                    .get("limit_maxbytes")
                    .is_some_and(|limit| slabs.sum(|class| class.bytes) > limit),
                "memcached exceeds its limit, because each slab class gets its first page in any case.",
            ),
            (
                stats.get("extstore_bytes_used") > Some(0),
                "The values that extstore keeps on a disk are not counted.",
            ),
        ];
        applying(all)
            .into_iter()
            .map(str::to_owned)
            .chain(self.refusal.as_ref().filter(|_| dumped == 0).map(|reply| {
                format!("The metadump has no keys, because the server replied `{reply}`.")
            }))
            .chain(stats.touch_remark())
            .chain(stats.loss_remark())
            .collect()
    }

    /// A sample for each server that the headings name.
    pub fn captures(mut self) -> Result<Vec<Capture>, BadInput> {
        let others = std::mem::take(&mut self.others);
        let are_told_apart = self.items.is_empty()
            && others
                .values()
                .chain([&self.stats])
                .all(|stats| stats.get("pid").is_some());
        if !others.is_empty() && !are_told_apart {
            return Err(BadInput("the files name several servers, and do not show which keys or slabs belong to which; give `stats` of each without a metadump, or the files of one memcached".to_owned()));
        }
        let others = others.into_values().map(|stats| Self {
            stats,
            ..Self::default()
        });
        others.chain([self]).map(|texts| texts.capture()).collect()
    }

    pub fn capture(&self) -> Result<Capture, BadInput> {
        let stats = &self.stats;
        if !stats.is_of_one_process() {
            return Err(BadInput("the outputs of `stats` are of several servers, or from before and after a restart or a reset; give those of one memcached, or capture it again".to_owned()));
        }
        let Some(keys) = stats
            .keys()
            .or(Some(self.dumped_keys()).filter(|keys| *keys > 0))
        else {
            return Err(BadInput("the output of memcached does not show its keys; add all of `stats`, or `lru_crawler metadump all`".to_owned()));
        };
        let weight = keys as f64 / self.items.len().max(1) as f64;
        let (weighted, slabs) = (self.weighted(weight), self.slabs(weight));
        let dumped_bytes = self
            .items
            .values()
            .map(|item| weight * f64::from(item.bytes))
            .reduce(|a, b| a + b);
        let memory = stats.memory(
            &slabs,
            stats
                .get("bytes")
                .or(dumped_bytes.map(|bytes| bytes as u64)),
        );
        let limit = stats.get("limit_maxbytes").or(stats.get("maxbytes"));
        // For predictions, a key costs its chunk. A server that evicts has shown that its keys cost all of the limit.
        let in_chunks = memory.used_bytes - slabs.sum(|class| class.free_bytes);
        let dataset_bytes = limit
            .filter(|_| stats.per_s(&["evictions"]) > Some(0.0))
            .unwrap_or(in_chunks);
        let factor = dataset_bytes.max(1) as f64 / memory.key_bytes().max(1) as f64;
        let charged = |one: &WeightedKey| SampledKey {
            memory_bytes: (one.key.memory_bytes as f64 * factor).round() as u64,
            ..one.key.clone()
        };
        let reads_per_s = stats.per_s(READS);
        let sample = KeySample {
            schema: SCHEMA.to_owned(),
            server: format!("memcached {}", stats.version),
            taken_at: jiff::Timestamp::from_second(self.now_s().cast_signed())
                .unwrap_or_default()
                .to_string(),
            maxmemory_bytes: limit,
            maxmemory_policy: self.policy().to_owned(),
            keys,
            dataset_bytes,
            reads_per_s,
            hit_ratio: reads_per_s
                .filter(|all| *all > 0.0)
                .and_then(|all| Some(stats.per_s(HITS)? / all)),
            remarks: self.remarks(keys, &slabs),
            unsized_values: None,
            is_after_lfu: false,
            sampled: weighted.iter().map(charged).collect(),
        };
        Ok(Capture {
            activity: stats.activity(memory.used_bytes),
            kinds: self.kinds(&weighted),
            network_bytes_per_s: stats.per_s(&["bytes_read", "bytes_written"]),
            commands_per_s: stats.commands_per_s(),
            memory: Some(memory),
            memory_correction: Some([0.0, factor]),
            slabs: Some(slabs),
            weighted,
            ..Capture::from(sample)
        })
    }

    /// The policy of Redis that is closest to what the server does when it is full.
    fn policy(&self) -> &'static str {
        if self.stats.refuses_writes {
            "noeviction"
        } else {
            "allkeys-lru"
        }
    }

    fn kinds(
        &self,
        keys: &[WeightedKey],
    ) -> BTreeMap<String, cachebench_sizing::sample::capture::KeyKind> {
        let content = Content {
            value_type: "string".into(),
            ..Content::default()
        };
        names::kinds(
            keys.iter()
                .zip(self.items.values())
                .map(|(one, item)| (one.key.pattern.as_str(), item.name.as_slice(), &content)),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_sizing::sample::account::Use;

    fn capture(stats: &str, dump: &str) -> Result<Capture, BadInput> {
        let (mut texts, text) = (
            Texts::default(),
            format!("STAT {}\r\n{dump}", stats.replace(',', "\r\nSTAT ")),
        );
        texts.read(&mut text.as_bytes()).unwrap();
        texts.capture()
    }

    #[test]
    fn a_page_consists_of_items_rounding_and_free_chunks() {
        let dump = "key=a%3A1 exp=160 la=70 cas=1 fetch=no cls=3 size=1000\n".repeat(2);
        let found = capture(
            "time 100,3:chunk_size 1024,3:total_pages 1,3:free_chunks 1023",
            &dump,
        )
        .unwrap();
        assert_eq!(
            found.memory.unwrap().parts,
            [(Use::FreeChunks, 1023 << 10), (Use::SlabRounding, 24)]
        );
        let key = &found.sample.sampled[0];
        assert_eq!(
            (found.sample.keys, key.memory_bytes, key.idle_s, key.ttl_s),
            (1, 1024, Some(30.0), Some(60.0))
        );
    }

    #[test]
    fn two_outputs_of_one_process_give_rates_in_either_order() {
        let (early, late) = (
            "time 100,uptime 10,curr_items 1,get_hits 5,get_misses 50",
            "time 110,uptime 20,curr_items 2,get_hits 35,get_misses 60",
        );
        for both in [[early, late], [late, early]] {
            let sample = capture(&both.join(","), "").unwrap().sample;
            assert_eq!(
                (sample.keys, sample.reads_per_s, sample.hit_ratio),
                (2, Some(4.0), Some(0.75))
            );
        }
        assert!(capture(&format!("{early},time 200,uptime 20"), "").is_err());
    }

    fn saved(text: &str) -> Vec<Capture> {
        assert!(is_text(text.as_bytes()), "{text}");
        let mut texts = Texts::default();
        texts.read(&mut text.as_bytes()).unwrap();
        texts.captures().unwrap()
    }

    #[test]
    fn the_tables_of_tools_say_the_same_as_the_reply() {
        let reply = saved("STAT uptime 9\r\nSTAT curr_items 700\r\nEND\r\n");
        for table in [
            "#a:11211  Field  Value\n  curr_items    700\r\n      uptime      9",
            "Server: a (11211)\n\tuptime: 9\n\tcurr_items: 700",
            "uptime 9\ncurr_items 700\n",
        ] {
            assert_eq!(saved(table), reply);
        }
        for other in ["used_memory: 5\n", "page:1 100\n", "BUSY\nIDLE\n", "OK\r\n"] {
            assert!(!is_text(other.as_bytes()), "{other}");
        }
    }

    #[test]
    fn each_server_of_memcstat_is_a_sample() {
        let both = saved(
            "Server: a (1)\n\tpid: 1\n\tcurr_items: 3\nServer: a (2)\n\tpid: 1\n\tcurr_items: 4\n",
        );
        assert_eq!([both[0].sample.keys, both[1].sample.keys], [3, 4]);
    }

    #[test]
    fn gat_is_a_read() {
        let sample = capture(
            "uptime 10,curr_items 1,get_hits 5,get_misses 4,touch_hits 90,touch_misses 1",
            "",
        )
        .unwrap()
        .sample;
        assert_eq!(
            (sample.reads_per_s, sample.hit_ratio),
            (Some(10.0), Some(0.95))
        );
        assert!(sample.remarks.concat().contains("`gat`"));
    }

    #[test]
    fn a_refused_dump_and_dropped_lines_are_told() {
        let busy = "BUSY currently processing crawler request\r\n";
        assert!(is_text(busy.as_bytes()));
        let stats = "curr_items 1,time 1,uptime 1,log_worker_dropped 5,time 9,uptime 9,log_worker_dropped 75";
        let remarks = capture(stats, busy).unwrap().sample.remarks.concat();
        assert!(
            remarks.contains("`BUSY") && remarks.contains("dropped 70 lines"),
            "{remarks}"
        );
    }
}
