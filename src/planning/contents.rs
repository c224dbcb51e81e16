//! Turns samples, dumps and outputs of INFO into the contents of a cache.

use super::files::Files;
use cachebench_capture::info::{Master, Saved};
use cachebench_model::stats::format;
use cachebench_sizing::capture::{HotKey, unreached_replicas};
use cachebench_sizing::contents::{Contents, Counters};
use cachebench_sizing::policy::Policy;
use cachebench_support::input::BadInput;
use cachebench_traces::usage::table::{KeyTable, PatternRow};

/// `files` must come from [`Files::for_contents`]. The table of the `log` must still have whole names.
pub fn read(files: &mut Files, log: Option<&mut KeyTable>) -> Result<Contents, BadInput> {
    let mut contents = files.info()?.map(of_info).unwrap_or_default();
    let sampled = files.sampled()?;
    if let Some(capture) = &sampled.capture {
        contents.add_sample(capture);
        for row in log.into_iter().flat_map(|log| &mut log.patterns) {
            add_hot_key(row, &capture.hot_keys);
        }
        let notes = &mut contents.notes;
        notes.extend(unreached_replicas(&capture.unreached_replicas));
        notes.extend(capture.slot_share.map(|share| {
            format!("These are only the keys of {} of a cluster's hash slots. Give the files of all masters.", format::percent(share))
        }));
        if Policy(contents.maxmemory_policy.clone()).ignores_reads() {
            notes.push("With this policy, idle times count from the last write, so idle keys may still be read.".to_owned());
        }
        notes.extend_from_slice(&capture.sample.remarks);
    }
    contents.notes.extend(sampled.notes);
    Ok(contents)
}

/// Counts the reads of a pattern's hottest key with the size that the capture has asked for, if the log does not show it.
fn add_hot_key(row: &mut PatternRow, measured: &[HotKey]) {
    if let Some(hottest) = &row.hottest_key
        && hottest.value <= row.unsized_reads
        && let Some(key) = measured
            .iter()
            .find(|key| key.checksum == HotKey::checksum(hottest.name.as_bytes()))
    {
        row.unsized_reads -= hottest.value;
        row.read_bytes = row
            .read_bytes
            .saturating_add(hottest.value.saturating_mul(key.memory_bytes));
    }
}

fn of_info(info: Saved) -> Contents {
    let sum =
        |figure: fn(&Master) -> Option<f64>| info.masters.iter().map(figure).sum::<Option<f64>>();
    let keys_without_ttl = sum(|master| master.memory.keys_without_ttl).map(|keys| keys as u64);
    let mut contents = Contents {
        keys: keys_without_ttl.map(|_| info.keys),
        keys_without_ttl,
        used_bytes: sum(|master| Some(master.memory.used_bytes as f64)).unwrap_or(0.0) as u64,
        maxmemory_bytes: info.maxmemory_bytes,
        counters: Some(Counters {
            seconds: info.activity.as_ref().map(|activity| activity.seconds),
            lookups_per_s: info.reads_per_s,
            misses_per_s: info.misses_per_s,
            evicted_per_s: sum(|master| master.evicted_per_s),
            expired_per_s: sum(|master| master.expired_per_s),
        }),
        masters: info.masters.iter().map(|master| master.memory).collect(),
        maxmemory_policy: info.policy,
        ..Contents::default()
    };
    contents.add_activity(info.activity.as_ref());
    contents
}
