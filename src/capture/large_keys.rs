//! Finds keys that are too large and too rare for a sample: among those that a log names, and with SCAN.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::hot_keys::Place;
use super::node::{Node, Question};
use super::topology::Topology;
use super::{CaptureError, names};
use cachebench_loadgen::StopFlag;
use cachebench_model::key_use::HotKey;
use cachebench_model::stats::format;
use cachebench_model::usage::personal::has_unknown_word;
use cachebench_sizing::sample::account::table_bytes_max;
use cachebench_sizing::sample::capture::{Capture, FoundKey, KeyKind};
use cachebench_sizing::sample::key_sample::SampledKey;
use cachebench_traces::key_pattern::{printable_name, with_short_ids};
use cachebench_traces::reduce::lines::StoredNames;

/// A large key has at least this part of the memory. The second is for a key outside the patterns, of whose kind the sample says nothing.
const PARTS: [u64; 2] = [1000, 10_000];
/// It is also this many times as large as the median.
const TIMES_MEDIAN: u64 = 100;
/// Less memory than this is not worth a search.
const BYTES_MIN: u64 = 2 << 20;
/// A step delays other clients by about half a millisecond.
const STEP_KEYS: usize = 200;
/// After each step, the search waits this many times as long as the step took. A slow server therefore gets fewer commands.
const REST: u32 = 9;
const LISTED_MAX: usize = 5;

/// The memory of a master, the keys of one of its databases, and the numbers of both.
type Part = (std::cmp::Reverse<u64>, u64, usize, u32);

pub struct Search<'a> {
    topology: &'a Topology,
    capture: &'a mut Capture,
    /// The names that the keys have in the logs, if there are any.
    logged: Option<&'a StoredNames>,
    least_bytes: [u64; 2],
    /// The patterns of the sample without `*`, the most specific first.
    patterns: Vec<names::Pattern>,
    /// The memory that the usual sampled keys and the hash tables can explain at most.
    explained_bytes: u64,
    seen: BTreeSet<Place>,
    /// The size and the name of each found key. Names are shown once, and never stored.
    found: Vec<(u64, String)>,
}

impl<'a> Search<'a> {
    /// Returns nothing if the server does not tell the sizes of keys.
    pub fn new(
        topology: &'a Topology,
        capture: &'a mut Capture,
        logged: Option<&'a StoredNames>,
    ) -> Option<Self> {
        let (least_bytes, explained_bytes) = limits(capture).filter(|_| !capture.lacks_sizes)?;
        let patterns = names::most_specific_first(capture)
            .into_iter()
            .filter(|text| text != "*")
            .map(names::Pattern::new)
            .collect();
        Some(Self {
            topology,
            capture,
            logged,
            patterns,
            least_bytes,
            explained_bytes,
            seen: BTreeSet::new(),
            found: Vec::new(),
        })
    }

    /// The memory that no known key explains, if it is more than a twentieth.
    pub fn unexplained_bytes(&self) -> Option<u64> {
        let all = self.capture.sample.dataset_bytes;
        all.checked_sub(self.explained_bytes + self.capture.large_key_bytes())
            .filter(|rest| *rest > BYTES_MIN.max(all / 20))
    }

    /// Asks for the sizes of these keys. Connections start in `database`.
    pub fn among(&mut self, places: &[Place], database: u32) -> Result<(), CaptureError> {
        let mut groups = BTreeMap::<_, Vec<&[u8]>>::new();
        for (master, number, name) in places {
            groups.entry((*master, *number)).or_default().push(name);
        }
        for ((master, number), names) in groups {
            let mut node = self.connect(master)?;
            node.selects = number != database;
            for step in names.chunks(STEP_KEYS) {
                self.measure(&mut node, (master, number), step)?;
            }
        }
        Ok(())
    }

    /// Scans all masters for at most `length`. A pass goes on after the memory seems explained, because further large keys can hide in
    /// the margin of the sample.
    pub fn scan(
        &mut self,
        database: u32,
        length: Duration,
        interrupt: &StopFlag,
    ) -> Result<(), CaptureError> {
        let (began, (mut nodes, parts)) = (Instant::now(), self.databases(database)?);
        // A giant key seldom shares its pattern with many others. Leaving those for a second pass makes the first one several times as fast.
        for has_pattern in [false, true] {
            let mut scanned = 0;
            for &(.., master, number) in &parts {
                let mut cursor = Some(b"0".to_vec());
                while let Some(at) = cursor {
                    let (node, step) = (&mut nodes[master], Instant::now());
                    let (next, names) = node.scan_step(
                        number,
                        &at,
                        if has_pattern {
                            STEP_KEYS
                        } else {
                            2 * STEP_KEYS
                        },
                    )?;
                    let scanning = step.elapsed();
                    let chosen = Vec::from_iter(
                        names
                            .iter()
                            .map(Vec::as_slice)
                            .filter(|name| self.pattern(name).is_some() == has_pattern),
                    );
                    let step = Instant::now();
                    self.measure(node, (master, number), &chosen)?;
                    (cursor, scanned) = (
                        Some(next).filter(|next| next != b"0"),
                        scanned + names.len(),
                    );
                    let rest = ((scanning + step.elapsed()) * REST)
                        .min(length.saturating_sub(began.elapsed()));
                    if interrupt.wait(rest) || began.elapsed() >= length {
                        self.remark_early_end(scanned, has_pattern);
                        return Ok(());
                    }
                }
            }
            if self.unexplained_bytes().is_none() {
                return Ok(());
            }
        }
        let least = format::bytes(self.least_bytes[0] as f64);
        self.capture.sample.remarks.push(format!(
            "A search of all keys found no further key above {least}."
        ));
        Ok(())
    }

    /// Connects to the masters, and lists their databases: those of the fullest master first, and of these the smallest.
    fn databases(&self, database: u32) -> Result<(Vec<Node>, Vec<Part>), CaptureError> {
        let (mut parts, mut nodes) = (Vec::new(), Vec::new());
        for master in 0..self.topology.masters() {
            let mut node = self.connect(master)?;
            let info = node.control.info()?;
            for (number, keys) in node.databases(&info, database)? {
                node.selects |= number != database;
                parts.push((
                    std::cmp::Reverse(info.count("used_memory")),
                    keys,
                    master,
                    number,
                ));
            }
            nodes.push(node);
        }
        parts.sort_unstable();
        Ok((nodes, parts))
    }

    fn remark_early_end(&mut self, scanned: usize, has_pattern: bool) {
        let share = format::percent((scanned as f64 / self.capture.sample.keys as f64).min(1.0));
        let done = if has_pattern {
            format!("all keys with rare names, and {share} of the others")
        } else {
            format!("{share} of the keys with rare names, and none of the others")
        };
        self.capture.sample.remarks.push(format!(
            "The search for large keys has measured {done}. A longer `--for` gives it more time."
        ));
    }

    fn pattern(&self, name: &[u8]) -> Option<&str> {
        Some(
            &self
                .patterns
                .iter()
                .find(|pattern| pattern.matches(name))?
                .text,
        )
    }

    /// The largest of the found keys with their sizes, as a list for a sentence.
    pub fn into_list(mut self) -> Option<String> {
        self.found.sort_by(|a, b| b.cmp(a));
        let all = Vec::from_iter(
            self.found
                .iter()
                .map(|(bytes, name)| format!("`{name}` ({})", format::bytes(*bytes as f64))),
        );
        (!all.is_empty()).then(|| format::list(&all, LISTED_MAX))
    }

    fn connect(&self, master: usize) -> Result<Node, CaptureError> {
        let mut node = Node::connect(&self.topology.servers[master])?;
        node.questions.push(Question::Memory);
        Ok(node)
    }

    fn measure(
        &mut self,
        node: &mut Node,
        (master, database): (usize, u32),
        names: &[&[u8]],
    ) -> Result<(), CaptureError> {
        let Some((_, sizes)) = node.ask_each(database, &[Question::Memory], names)? else {
            return Ok(());
        };
        for (name, size) in names.iter().zip(sizes) {
            let size = size.map_or(0, i64::unsigned_abs);
            if size < self.least_bytes[1]
                || size < self.least_bytes[0] && self.pattern(name).is_some()
                || self.seen.len() as u64 >= PARTS[1]
                || !self.seen.insert((master, database, name.to_vec()))
            {
                continue;
            }
            let mut ask = |question| {
                u64::try_from(
                    node.ask_each(database, &[question], &[name])
                        .ok()??
                        .1
                        .pop()??,
                )
                .ok()
            };
            let key = SampledKey {
                pattern: self
                    .pattern(name)
                    .map_or_else(|| prefix(name), str::to_owned),
                memory_bytes: ask(Question::ThoroughMemory).unwrap_or(size),
                idle_s: ask(Question::IdleTime).map(|seconds| seconds as f64),
                ttl_s: ask(Question::Ttl).map(|ms| ms as f64 / 1e3),
                frequency: None,
            };
            let value_type = node
                .content(database, name)
                .unwrap_or_default()
                .value_type
                .into_owned();
            self.capture
                .kinds
                .entry(key.pattern.clone())
                .or_insert(KeyKind {
                    value_type,
                    ..KeyKind::default()
                });
            self.found
                .push((key.memory_bytes, with_short_ids(&printable_name(name), "*")));
            self.capture.large_keys.push(FoundKey {
                key,
                checksum: match self.logged {
                    Some(names) => HotKey::checksum(&names.of(name)),
                    None => HotKey::checksum(name),
                },
            });
        }
        Ok(())
    }
}

/// The least size of a large key, and the most memory that the other keys can have according to the sample.
fn limits(capture: &Capture) -> Option<([u64; 2], u64)> {
    let sample = &capture.sample;
    let mut sizes = Vec::from_iter(
        sample
            .sampled
            .iter()
            .chain(&capture.shared_integers)
            .map(|key| capture.reported_bytes(key)),
    );
    sizes.sort_unstable();
    let median = *sizes.get(sizes.len() / 2)?;
    let least = PARTS.map(|parts| {
        (sample.dataset_bytes / parts)
            .max(median.saturating_mul(TIMES_MEDIAN))
            .max(1)
    });
    let usual = sizes
        .iter()
        .filter(|size| **size < least[0])
        .map(|size| *size as f64);
    let (sum, squares) = usual.fold((0.0, 0.0), |(sum, squares), size| {
        (sum + size, squares + size * size)
    });
    let count = sizes.len() as f64;
    let error = (squares - sum * sum / count).max(0.0).sqrt();
    let lasting = sample.sampled.iter().filter(|key| key.ttl_s.is_none());
    let for_all = |sampled: f64| (sampled / count * sample.keys as f64) as u64;
    Some((
        least,
        for_all(sum + 2.0 * error).saturating_add(table_bytes_max(
            sample.keys,
            for_all(lasting.count() as f64),
        )),
    ))
}

/// The pattern of a key that fits none of the sample: its first word, if that is a plain prefix.
fn prefix(name: &[u8]) -> String {
    let length = name
        .iter()
        .take_while(|byte| byte.is_ascii_lowercase() || **byte == b'_')
        .count();
    let word = String::from_utf8_lossy(&name[..length]);
    match name[length..] {
        [b':', ..] if length > 0 && !has_unknown_word(&word) => format!("{word}:*"),
        _ => "*".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_found_key_keeps_at_most_its_prefix() {
        assert_eq!(
            [
                "queue:mail",
                "ann@example.com:inbox",
                "celery",
                "acme:export"
            ]
            .map(|name| prefix(name.as_bytes())),
            ["queue:*", "*", "*", "*"]
        );
    }
}
