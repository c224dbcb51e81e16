//! Asks a sample about the keys that a log without replies only reads. They may be settings that always hit, or marks such as revoked
//! tokens, whose absence is the answer.

use super::touches::Touches;
use super::uses::{Act, Log};
use cachebench_model::reactions::Found;
use cachebench_model::stats::counts::is_more;

/// What a sample of the recorded server shows. Its keys are divided into groups, such as its largest patterns.
pub struct Sample<'a> {
    pub group_of: &'a dyn Fn(&[u8]) -> u8,
    /// For each group, the idle times of its sampled keys; 0 where the server has none.
    pub idle_s: Vec<Vec<f64>>,
    /// The sampled keys for each key of the servers that the log covers.
    pub share: f64,
    /// The hit ratio that the server has counted.
    pub hit_ratio: Option<f64>,
}

impl Sample<'_> {
    /// For each use, whether it hits, if it is a lookup of a key that the sample lacks. Such keys need no memory, and get the misses
    /// that the server has counted beyond those that the log shows.
    pub(super) fn outcomes(&self, log: &Log, touches: &Touches<'_>) -> Vec<Option<bool>> {
        let (mut is_unknown, mut reads, mut misses) = (log.for_keys(false), 0.0, 0.0);
        for place in log.places().filter(|place| log[*place].reads()) {
            reads += 1.0;
            match touches.touch(place) {
                Some(touch) if touch.found == Found::Unknown => {
                    is_unknown[log[place].key as usize] = true
                }
                Some(touch) => misses += f64::from(touch.misses),
                None => {}
            }
        }
        let mut writes = log
            .uses
            .iter()
            .filter(|one| matches!(one.act, Act::Store | Act::Change))
            .peekable();
        if writes.peek().is_none() {
            return Vec::new();
        }
        writes.for_each(|write| is_unknown[write.key as usize] = false);
        let is_lacking = self.lacking_keys(log, &is_unknown);
        let is_open = |place: &u32| log[*place].reads() && is_lacking[log[*place].key as usize];
        let open = log.places().filter(is_open).count().max(1) as f64;
        let missing = self.hit_ratio.map_or(1.0, |hits| {
            (((1.0 - hits) * reads - misses) / open).clamp(0.0, 1.0)
        });
        let (mut outcomes, mut due) = (vec![None; log.uses.len()], 0.5);
        for place in log.places().filter(is_open) {
            due += missing;
            outcomes[place as usize] = Some(due < 1.0);
            due %= 1.0;
        }
        outcomes
    }

    fn lacking_keys(&self, log: &Log, is_unknown: &[bool]) -> Vec<bool> {
        let group = |(is_unknown, key): (&bool, u32)| {
            is_unknown.then(|| (self.group_of)(log.keys.name(key)))
        };
        let groups: Vec<_> = is_unknown.iter().zip(0..).map(group).collect();
        let mut unknown = vec![0.0; self.idle_s.len()];
        for group in groups.iter().flatten() {
            unknown[usize::from(*group)] += 1.0;
        }
        let seconds = log.delay_ns(0, log.places().end - 1) as f64 / 1e9;
        let all = self.idle_s.iter().zip(unknown);
        let lacks: Vec<_> = all
            .map(|(idle_s, keys)| self.lacks(idle_s, keys, seconds))
            .collect();
        groups
            .into_iter()
            .map(|group| group.is_some_and(|group| lacks[usize::from(group)]))
            .collect()
    }

    /// Whether a group has far fewer keys that were used in the last `seconds` than it would have if its `unknown` keys existed.
    fn lacks(&self, idle_s: &[f64], unknown: f64, seconds: f64) -> bool {
        idle_s
            .iter()
            .copied()
            .reduce(f64::max)
            .is_none_or(|longest_s| {
                let recent = idle_s.iter().filter(|idle_s| **idle_s <= seconds).count();
                let expected = unknown * self.share * ((longest_s + 1.0) / seconds).min(1.0);
                is_more(expected, recent as f64)
            })
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_log::TestLog;
    use super::*;

    #[test]
    fn keys_that_the_sample_lacks_get_the_misses_that_the_log_does_not_show() {
        let mut log = TestLog::default();
        for id in 0..100 {
            log.miss(&format!("page:{id}"));
            log.send(&format!("GET revoked:{id}"));
        }
        let reactions = log.analysed();
        for (sampled, hit_ratio, absent) in
            [(0, None, 100), (2, Some(0.1), 80), (100, Some(0.1), 0)]
        {
            let touches = reactions.touches().with_sample(Some(&Sample {
                group_of: &|name| name.starts_with(b"revoked").into(),
                idle_s: vec![vec![59.0; 100], vec![59.0; sampled]],
                share: 1.0,
                hit_ratio,
            }));
            let all = (0..300)
                .flat_map(|command| touches.of(command))
                .filter_map(|role| role.touch);
            assert_eq!(
                all.filter(|touch| touch.found == Found::Absent).count(),
                absent
            );
        }
    }
}
