//! Sums up the fates of the followed keys after the last phase.

use std::ops::Range;

use super::ages::Spells;
use super::places::Span;
use super::{KeyFates, Segment, Sight};
use crate::survival::bucket_size;
use cachebench_model::limits::{FOLLOWED_KEYS, FOLLOWED_TRACE_KEYS};
use cachebench_model::plan::Group;
use cachebench_model::recording::fates::{Fate, FateCounts, FateRecord, GroupFates};
use cachebench_model::recording::packed_columns::pack_numbers;
use cachebench_model::stats::format;

/// Servers update their counters a little later than they remove keys.
const COUNTER_ERROR: f64 = 0.02;

/// What is known about the server after the last phase.
#[derive(Debug, Clone, Default)]
pub struct Ending<'a> {
    /// The end of the last phase.
    pub ended_us: u64,
    /// Whether each key of the workload was found afterwards, and when that lookup has ended.
    pub present: &'a [Option<bool>],
    pub looked_up_us: u64,
    /// The evictions that the server has counted, if it tells them.
    pub evicted_keys: Option<u64>,
    /// Why no keys were polled, although evictions are inferred.
    pub without_polls: Option<String>,
}

/// The fates of some keys, and what polls have shown about those whose TTL has ended.
#[derive(Debug, Clone, Copy, Default)]
struct Tally {
    counts: FateCounts,
    /// The keys that are known to have been evicted before the end of their TTL.
    evicted_early: u64,
    /// The polled keys whose TTL has ended, and how many of them were evicted before.
    polled: (u64, u64),
}

impl Tally {
    /// Divides the keys that were evicted or have expired as the polled ones are divided.
    fn estimate(self) -> FateCounts {
        let (mut counts, (lapsed, evicted)) = (self.counts, self.polled);
        if lapsed > 0 {
            let open = std::mem::take(&mut counts.evicted_or_expired);
            let all = self.evicted_early + counts.expired + open;
            let all_evicted = (all as f64 * evicted as f64 / lapsed as f64).round() as u64;
            let more = all_evicted.saturating_sub(self.evicted_early).min(open);
            counts.evicted += more;
            counts.expired += open - more;
        }
        counts
    }
}

impl KeyFates {
    pub fn finish(mut self, groups: &[Group], ending: &Ending<'_>) -> FateRecord {
        self.apply_lookup(ending);
        let is_certain = self.sight == Sight::Reported || ending.evicted_keys == Some(0);
        if let Some(counted) = ending
            .evicted_keys
            .filter(|counted| self.inferred.keys as f64 > *counted as f64 * (1.0 + COUNTER_ERROR))
        {
            return FateRecord::unknown(&format!(
                "{} keys were missing before the end of their TTL, but the server counts only {} evictions",
                format::count(self.inferred.keys),
                format::count(counted)
            ));
        }
        let (of_segments, by_insertion) = self.tally(is_certain, ending.without_polls.is_none());
        let mut record = self.columns(ending);
        let figures =
            |name: &str, segments: Range<usize>| self.figures(name, segments, &of_segments);
        let spans = &self.places.spans;
        let first_from = |key: u64| spans.partition_point(|span| span.keys.start < key);
        let of_groups = groups.iter().map(|group| {
            // Fates are counted by ranges of keys, so a group whose keys lie among others has none.
            let segments = match group.was_read {
                None => first_from(group.keys.start)..first_from(group.keys.end),
                Some(_) => 0..0,
            };
            figures(&group.name, segments)
        });
        let of_patterns = (spans.len()..)
            .zip(&self.patterns)
            .map(|(index, name)| figures(name, index..index + 1));
        record.groups = of_groups.chain(of_patterns).collect();
        record.all = figures("all", 0..self.segments.len());
        record.by_insertion = by_insertion;
        if self.sight == Sight::Inferred {
            self.judge_ages(&mut record, ending);
        }
        let sample = format!(
            "The fates of the keys are estimated from an even sample of at most {}.",
            format::count(FOLLOWED_KEYS)
        );
        record
            .notes
            .extend(self.places.is_sample().then_some(sample));
        let first = format!(
            "Only the first {} different keys of the trace were followed; `cachebench simulate --sample` follows a share of all.",
            format::count(FOLLOWED_TRACE_KEYS)
        );
        record.notes.extend(self.has_too_many_keys.then_some(first));
        record
    }

    /// Each followed key with its slot.
    fn followed(&self) -> impl Iterator<Item = (u64, usize)> + use<> {
        let spans = self.places.spans.clone().into_iter();
        let of_traces = (self.places.count..).zip(self.places.slots as usize..self.keys.len());
        spans.flat_map(Span::followed).chain(of_traces)
    }

    fn apply_lookup(&mut self, ending: &Ending<'_>) {
        for (key, slot) in self.followed() {
            let is_found = match ending.present.get(key as usize) {
                Some(is_found) if key < self.places.count => *is_found,
                _ => None,
            };
            match is_found {
                Some(true) if self.keys[slot].fate.is_some() && !self.keys[slot].is_present() => {
                    self.keys[slot].fate = Some(Fate::Present);
                    continue;
                }
                Some(true) => self.keys[slot].seen_us = ending.ended_us,
                Some(false) | None => drop(self.slot(key, ending.looked_up_us)),
            }
            match is_found {
                _ if !self.keys[slot].is_present() => {}
                Some(false) => self.vanish(slot, ending.ended_us),
                Some(true) | None => self.censor(slot, ending.ended_us),
            }
        }
    }

    /// Counts the keys by fate twice: for each segment, and for each bar of the plot "Survival by insertion order".
    fn tally(&mut self, is_certain: bool, has_polls: bool) -> (Vec<FateCounts>, Vec<FateCounts>) {
        let size = bucket_size(self.places.count);
        let mut segments = vec![Tally::default(); self.segments.len()];
        let mut ranges = vec![Tally::default(); self.places.count.div_ceil(size) as usize];
        for (key, slot) in self.followed() {
            let polled = if has_polls { self.watched(slot) } else { None };
            let own = &mut self.keys[slot];
            if own.fate == Some(Fate::Expired) && !is_certain && polled.is_none() {
                own.fate = Some(Fate::EvictedOrExpired);
            }
            let segment = usize::from(own.segment);
            let Segment { stride, ttls, .. } = &mut self.segments[segment];
            *ttls = (
                ttls.0 + f64::from(own.ttl_s),
                ttls.1 + u64::from(own.ttl_s > 0.0),
            );
            let keys = *stride;
            let is_of_trace = key >= self.places.count;
            let range = if is_of_trace {
                None
            } else {
                ranges.get_mut((key / size) as usize)
            };
            for tally in range.into_iter().chain(segments.get_mut(segment)) {
                match own.fate {
                    Some(fate) => *tally.counts.of(fate) += keys,
                    None => tally.counts.unwritten += keys,
                }
                let is_early = own.has_lapsed && own.fate == Some(Fate::Evicted);
                tally.evicted_early += u64::from(is_early) * keys;
                if let Some(weight) = polled
                    && (is_early || own.fate == Some(Fate::Expired))
                {
                    tally.polled.0 += weight * keys;
                    tally.polled.1 += u64::from(is_early) * weight * keys;
                }
            }
            let is_dated = self.sight == Sight::Reported || polled.is_some();
            if own.fate == Some(Fate::EvictedOrExpired)
                || own.fate == Some(Fate::Evicted) && !is_dated
            {
                own.seen_us = u64::MAX;
            }
        }
        let estimates = |tallies: Vec<Tally>| tallies.into_iter().map(Tally::estimate).collect();
        (estimates(segments), estimates(ranges))
    }

    /// A record with the columns about single keys.
    fn columns(&self, ending: &Ending<'_>) -> FateRecord {
        // Milliseconds fit for 49 days.
        let unit_us = if ending.looked_up_us / 1000 < u64::from(u32::MAX) {
            1000
        } else {
            1_000_000
        };
        let keys = || (0..self.places.count).map(|key| self.keys.get(self.places.slot(key)?));
        let gone_at = keys().map(|own| {
            let gone = own.filter(|own| own.fate.is_some() && !own.is_present());
            gone.and_then(|own| u32::try_from(own.seen_us / unit_us + 1).ok())
                .unwrap_or(0)
        });
        FateRecord {
            fates: pack_numbers(
                keys().map(|own| own.and_then(|own| own.fate).map_or(0, |fate| fate as u32)),
            ),
            gone_at: pack_numbers(gone_at),
            time_unit_s: unit_us as f64 / 1e6,
            ..FateRecord::default()
        }
    }

    fn figures(&self, name: &str, segments: Range<usize>, counts: &[FateCounts]) -> GroupFates {
        let mut sum = GroupFates {
            name: name.to_owned(),
            ..GroupFates::default()
        };
        let (mut spells, mut ttls_s, mut ttls) = (Spells::default(), 0.0, 0.0);
        for (segment, counts) in self
            .segments
            .iter()
            .zip(counts)
            .take(segments.end)
            .skip(segments.start)
        {
            sum.keys.add(*counts);
            sum.misses.add(segment.misses);
            spells.merge(&segment.spells);
            ttls_s += segment.ttls.0 * segment.stride as f64;
            ttls += (segment.ttls.1 * segment.stride) as f64;
        }
        sum.eviction_age = Some(spells.estimate());
        sum.ttl_s = (ttls > 0.0).then(|| (ttls_s / ttls * 100.0).round() / 100.0);
        sum
    }

    /// Says how exact the times from polls are, and removes the ages that they cannot tell.
    fn judge_ages(&self, record: &mut FateRecord, ending: &Ending<'_>) {
        let within_s = self.inferred.within_us as f64 / 1e6 / self.inferred.dated.max(1) as f64;
        let mut is_too_short = false;
        for group in record.groups.iter_mut().chain([&mut record.all]) {
            let median_s = group
                .eviction_age
                .as_ref()
                .and_then(|age| age.percentile_s(50));
            let is_short = median_s.is_some_and(|median_s| median_s < 2.0 * within_s);
            is_too_short |= is_short;
            group
                .eviction_age
                .take_if(|_| is_short || ending.without_polls.is_some());
        }
        let within = format::seconds(within_s);
        record.gaps.extend(match &ending.without_polls {
            Some(_) if ending.evicted_keys == Some(0) => Some("The eviction age is unknown, because the server evicted nothing.".to_owned()),
            Some(reason) => Some(format!("When keys were evicted is unknown, because {reason}.")),
            None if is_too_short => Some(format!(
                "Some eviction ages are unknown, because keys were evicted sooner than polls about {within} apart can tell; lower the \
                 `rate`, or use the embedded server."
            )),
            None => None,
        });
        if record.gaps.is_empty() && self.inferred.dated > 0 {
            record.notes.push(format!(
                "The times of evictions come from polls of a sample of the keys, about {within} apart."
            ));
        }
    }
}
