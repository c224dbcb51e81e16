//! Turns samples, dumps and outputs of INFO into the contents of a cache.

use std::collections::HashMap;

use super::files::Files;
use cachebench_capture::hot_keys::KeyReads;
use cachebench_capture::names;
use cachebench_capture::saved::{Master, Saved};
use cachebench_formulas::policy::Policy;
use cachebench_model::key_use::HotKey;
use cachebench_model::server_memory::ServerMemory;
use cachebench_model::stats::format;
use cachebench_sizing::contents::{Contents, Counters, equally_weighted};
use cachebench_sizing::monitoring::series::Metric;
use cachebench_sizing::sample::capture::FoundKey;
use cachebench_sizing::sample::capture::{Capture, WeightedKey, unreached_replicas};
use cachebench_support::input::BadInput;
use cachebench_traces::key_pattern::printable_name;
use cachebench_traces::reactions::SampledSizes;

/// `files` must come from [`Files::for_contents`]. Also returns the sizes for the analysis of logs.
pub fn read(files: &mut Files) -> Result<(Contents, Option<SampledSizes>), BadInput> {
    let mut contents = files.info()?.map(of_info).unwrap_or_default();
    let sampled = files.sampled()?;
    if let Some(capture) = &sampled.capture {
        contents.add_sample(capture, sampled.live.as_ref());
        name_large_keys(&mut contents, capture, &files.logs);
        if capture.slabs.is_some() && capture.activity.is_none() {
            contents.lifetime_hit_ratio = capture.sample.hit_ratio;
        }
        let notes = &mut contents.notes;
        notes.extend(unreached_replicas(&capture.unreached_replicas));
        notes.extend(capture.slot_share.map(|share| {
            format!("These are only the keys of {} of a cluster's hash slots. Give the files of all masters.", format::percent(share))
        }));
        if Policy(contents.maxmemory_policy.clone()).ignores_reads() {
            notes.push("With this policy, idle times count from the last write, so idle keys may still be read.".to_owned());
        }
        if !contents.has_sampled_modules {
            notes.extend(capture.sample.unsized_values.clone());
        }
        notes.extend_from_slice(&capture.sample.remarks);
    }
    contents.notes.extend(sampled.notes);
    let reported = sampled
        .capture
        .as_ref()
        .and_then(|capture| capture.memory.clone());
    // The exports of a monitoring system do not show what the memory is used for.
    if sampled.capture.is_some() || !contents.masters.is_empty() {
        contents.add_account(reported.or(sampled.info.and_then(|info| info.memory)));
    }
    Ok((contents, sampled.capture.as_ref().map(sampled_sizes)))
}

/// A capture stores no names, but its logs may have those of its large keys.
fn name_large_keys(contents: &mut Contents, capture: &Capture, logs: &[std::path::PathBuf]) {
    let mut uses = KeyReads::default();
    for log in logs
        .iter()
        .filter(|_| !capture.large_keys.is_empty())
        .filter_map(|path| std::fs::File::open(path).ok())
    {
        uses.merge(KeyReads::of_log(log));
    }
    let named = uses.most_named();
    for FoundKey { key, checksum } in &capture.large_keys {
        let name = named.iter().map(|place| &place.2).find(|name| {
            HotKey::checksum(name) == *checksum
                && names::Pattern::new(key.pattern.clone()).matches(name)
        });
        if let Some(listed) = contents.largest_keys.iter_mut().find(|one| {
            one.name.is_none()
                && (one.memory_bytes, &one.pattern) == (key.memory_bytes, &key.pattern)
        }) {
            listed.name = name.map(|name| printable_name(name));
        }
    }
}

pub(crate) fn sampled_sizes(capture: &Capture) -> SampledSizes {
    let plain = capture
        .weighted
        .is_empty()
        .then(|| equally_weighted(capture));
    let mut sums = HashMap::<&str, (f64, f64)>::new();
    for WeightedKey { key, weight, .. } in plain.as_ref().unwrap_or(&capture.weighted) {
        let (bytes, keys) = sums.entry(&key.pattern).or_default();
        *bytes += weight * key.memory_bytes as f64;
        *keys += weight;
    }
    SampledSizes {
        server: capture.server().unwrap_or(ServerMemory::USUAL),
        of_patterns: (sums.into_iter())
            .map(|(pattern, (bytes, keys))| (pattern.to_owned(), (bytes / keys).round() as u64))
            .collect(),
        // Of two keys with one checksum, the hotter one is listed first and must win.
        of_hot_keys: (capture.hot_keys.iter().rev())
            .map(|key| (key.checksum, key.memory_bytes))
            .collect(),
        checksum: HotKey::checksum,
    }
}

fn of_info(info: Saved) -> Contents {
    let masters = Some(&info.masters).filter(|masters| !masters.is_empty());
    let sum = |figure: fn(&Master) -> Option<f64>| masters?.iter().map(figure).sum::<Option<f64>>();
    let keys_without_ttl = sum(|master| master.memory.keys_without_ttl).map(|keys| keys as u64);
    let [hits, misses] = info.lifetime_reads;
    let monitored = info
        .history
        .as_ref()
        .and_then(|history| history.latest(Metric::UsedBytes));
    let used_bytes =
        sum(|master| Some(master.memory.used_bytes as f64)).filter(|bytes| *bytes > 0.0);
    let mut contents = Contents {
        history: info.history,
        keys: info.keys,
        part: info.part,
        lifetime_hit_ratio: (!info.has_rates && hits + misses > 0.0)
            .then(|| hits / (hits + misses)),
        keys_without_ttl,
        used_bytes: used_bytes.or(monitored).unwrap_or(0.0) as u64,
        maxmemory_bytes: info.maxmemory_bytes,
        counters: info.has_rates.then(|| Counters {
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
    contents.add_eviction_age(&[]);
    contents
}
