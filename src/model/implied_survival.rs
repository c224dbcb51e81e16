//! Decides whether survival is checked and fates are followed, also where a workload does not ask for that.

use crate::limits;
use crate::plan::following::SurvivalSource;
use crate::plan::metric::{FigureKind, Topic};
use crate::plan::{Capacity, Group, Load, Phase, Plan, Survival};
use crate::stats::format;

impl Plan {
    pub fn asks_for_survival(&self) -> bool {
        self.survival.probe && self.following.source != SurvivalSource::Implied
    }

    /// The survival as the workload has it. What is only implied does not make it another workload.
    pub fn written_survival(&self) -> Survival {
        let groups = &self.survival.groups;
        Survival {
            probe: self.asks_for_survival(),
            groups: groups[..groups.len().saturating_sub(self.following.implied_groups)].to_vec(),
        }
    }

    pub fn asks_for_fates(&self) -> bool {
        let mut named = self.named_metrics();
        self.following.wants_fates || named.any(|metric| metric.definition().topic == Topic::Fate)
    }

    pub fn follows_fates(&self) -> bool {
        self.survival.probe || self.asks_for_fates()
    }

    /// Why the keys of a real server are not polled to date their evictions, as the end of a sentence.
    ///
    /// Polls add load, and their connection takes memory from the keys. Unless the workload names a metric of fates, it gets them only
    /// where they change none of its results: it judges no speed, and the calibration of its `capacity` makes room for them.
    pub fn obstacle_to_polls(&self) -> Option<&'static str> {
        let mut named = self.named_metrics();
        if self.is_on_memcached() {
            Some("memcached cannot be asked for a key without a trace in its counters")
        } else if self.asks_for_fates() {
            None
        } else if named.any(|metric| metric.definition().kind == FigureKind::Speed) {
            Some(
                "polls would disturb the speed that the workload judges; name `eviction_age` in `answer` to poll anyway",
            )
        } else if matches!(self.capacity, Capacity::Keys(_)) {
            None
        } else {
            Some(
                "polls would take about 50 KB of `maxmemory` from the keys; name `eviction_age` in `answer` to poll anyway",
            )
        }
    }

    pub fn has_trace(&self) -> bool {
        self.loads().any(|load| load.recorded.is_some())
    }

    /// Adds the groups `read`, `unread` and `flooded` for the keys before and in the first flood, unless the workload has groups of its own.
    /// `observes_reads` says whether the run can still tell which keys were read, unlike a stored one.
    pub fn imply_groups(&mut self, observes_reads: bool) {
        let has_own = self.survival.groups.len() > self.keys.spaces.len();
        if has_own || self.following.source == SurvivalSource::Declined {
            return;
        }
        let Some(flood) = self.first_flood() else {
            return;
        };
        let earlier = self.phases[..flood].iter().filter_map(Phase::load);
        let earlier = earlier.filter(|load| load.recorded.is_none() && load.fan_out.is_none());
        let span = |counts: fn(&Load) -> bool| {
            let ranges = earlier
                .clone()
                .filter(|load| counts(load))
                .map(|load| load.keys.clone());
            ranges
                .reduce(|all, keys| all.start.min(keys.start)..all.end.max(keys.end))
                .unwrap_or_default()
        };
        let flooded = self.phases[flood]
            .load()
            .map(|load| load.keys.clone())
            .unwrap_or_default();
        let read = span(Load::reads);
        let written = span(Load::writes);
        // A group is one range, so the longer end of the written keys stands for the unread ones.
        let below = written.start..read.start.min(written.end);
        let above = read.end.max(written.start)..written.end;
        let length = |keys: &std::ops::Range<u64>| keys.end.saturating_sub(keys.start);
        let unread = if length(&below) > length(&above) {
            below
        } else {
            above
        };
        // Random reads leave out keys of their range, so only the run can tell which keys were read.
        let mut reading = earlier.clone().filter(|load| load.reads());
        let is_drawn = !self.phases[flood].beside
            && !read.is_empty()
            && !reading.any(|load| load.keys == read && load.reads_each_key());
        let is_observed = observes_reads && is_drawn && !written.is_empty();
        let groups = [
            ("read", read, is_observed.then_some(true)),
            (
                "unread",
                if is_observed { written } else { unread },
                is_observed.then_some(false),
            ),
            ("flooded", flooded, None),
        ];
        for (name, keys, was_read) in groups {
            let groups = &mut self.survival.groups;
            // Key spaces have groups and better names already.
            let spaces = || self.keys.spaces.iter().map(|space| &space.keys);
            let is_whole = spaces().any(|own| own.start == keys.start)
                && spaces().any(|own| own.end == keys.end);
            if !keys.is_empty()
                && !is_whole
                && groups.iter().all(|group| {
                    group.name != name && (group.keys != keys || group.was_read != was_read)
                })
            {
                groups.push(Group {
                    name: name.to_owned(),
                    keys,
                    was_read,
                });
                self.following.implied_groups += 1;
            }
        }
    }

    /// Turns the check of survival on if a flood or a metric of fates calls for it, and it is possible.
    pub fn imply_survival(&mut self) {
        let has_flood = self.phases.iter().any(|phase| phase.is_flood);
        let is_called_for = has_flood && self.following.source != SurvivalSource::Declined
            || self.asks_for_fates() && !self.has_trace();
        if is_called_for && !self.survival.probe {
            self.following.source = SurvivalSource::Implied;
            self.survival.probe = self.obstacle_to_survival().is_none();
        }
    }

    /// Why survival cannot be checked without being asked for, as the end of a sentence.
    fn obstacle_to_survival(&self) -> Option<String> {
        let most = if self.asks_for_fates() {
            limits::PROBED_KEYS
        } else {
            limits::KEYS_PROBED_UNASKED
        };
        if self.application.is_some() {
            Some("an `application` stores keys of its own".to_owned())
        } else if self.existing_keys.is_some() {
            Some("nobody knows when `existing` keys were written".to_owned())
        } else if self.keys.count > most {
            Some(format!(
                "the workload has more than {} keys; `survival: true` checks up to {}",
                format::count(most),
                format::count(limits::PROBED_KEYS)
            ))
        } else {
            None
        }
    }

    /// Says so if survival is called for, but not checked.
    pub fn unchecked_survival(&self) -> Option<String> {
        if self.survival.probe || self.following.source != SurvivalSource::Implied {
            return None;
        }
        let reason = self.obstacle_to_survival();
        let reason = reason
            .as_deref()
            .unwrap_or("this process may not use enough memory to follow them");
        Some(format!(
            "which keys survive and what became of them is not measured, because {reason}"
        ))
    }
}
