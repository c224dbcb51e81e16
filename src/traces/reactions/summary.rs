//! What was learned, as results show it.

use std::cmp::Reverse;

use super::choice::{Mode, Source};
use super::shares::ENOUGH;
use super::uses::{Act, NONE};
use super::{Reactions, Shape, State};
use cachebench_model::plan::Load;
use cachebench_model::reactions::{Learned, Reaction};
use cachebench_model::stats::format;
use cachebench_support::lists::distinct;

/// An assumption about a smaller share of the lookups cannot move the hit ratio by more than the error of a replay.
const ASSUMED_MAX: f64 = 0.015;

impl Reactions {
    /// A row for each pattern and each command that looks it up, those with the most lookups first.
    pub fn learned(&self) -> &[Learned] {
        self.learned.get_or_init(|| self.rows())
    }

    fn rows(&self) -> Vec<Learned> {
        let lookups = self.log.lookups();
        let all = lookups
            .iter()
            .enumerate()
            .filter(|(_, lookups)| !lookups.is_empty());
        let rows = all.map(|(kind, lookups)| Learned {
            pattern: self.log.patterns[self.log.kinds[kind].pattern].clone(),
            command: self.log.kinds[kind]
                .command
                .name
                .to_ascii_uppercase()
                .replace('|', " "),
            lookups: lookups.len() as u64,
            misses: lookups
                .iter()
                .filter(|one| self.log[**one].state == State::Missing)
                .count() as u64,
            assumed: self.inferred.assumed_hits[kind].all.into(),
            after_miss: self.reaction(kind, State::Missing),
            after_hit: self.reaction(kind, State::Fresh),
            after_stale_hit: self.reaction(kind, State::Stale),
            stale_after_s: self.inferred.stale_ms[kind].map(|ms| f64::from(ms) / 1000.0),
        });
        let mut rows: Vec<_> = rows.collect();
        rows.sort_by_key(|row| Reverse(row.lookups));
        rows
    }

    fn reaction(&self, kind: usize, state: State) -> Vec<Reaction> {
        let (log, table) = (&self.log, &self.tables[kind]);
        let of_shape = |shape: Shape| {
            let seen = &table.seen[state as usize][shape as usize];
            // The example with the median length, because any single one can be unusual.
            let mut examples = Vec::from_iter(
                seen.iter()
                    .step_by(seen.len() / ENOUGH as usize + 1)
                    .copied(),
            );
            examples.sort_by_key(|one| log.reaction(*one).count());
            let lookup = *examples.get(examples.len() / 2)?;
            let commands = log.reaction(lookup).map(|one| {
                let name = log.kind(one).command.name.to_ascii_uppercase();
                if log[one].key == log[lookup].key {
                    return name;
                }
                format!("{name} {}", log.patterns[log.kind(one).pattern])
            });
            Some(Reaction {
                commands: distinct(commands),
                share: table.share(state, shape).value(),
            })
        };
        let mut all: Vec<_> = Shape::ALL.into_iter().filter_map(of_shape).collect();
        all.sort_by(|a, b| b.share.total_cmp(&a.share));
        all
    }

    /// Whether writes follow the misses of some pattern, and not its hits.
    pub fn has_refills(&self) -> bool {
        self.tables.iter().any(|table| {
            let [missed, hit] =
                [State::Missing, State::Fresh].map(|state| table.share(state, Shape::Refill));
            missed.some >= ENOUGH
                && missed.is_most()
                && !hit.is_most()
                && missed.is_clearly_above(hit)
        })
    }

    /// Whether the replay by `load` can write values whose sizes the log does not show.
    pub(crate) fn lacks_sizes(&self, load: &Load) -> bool {
        let (log, mode) = (&self.log, Mode::of(load));
        let mut lookups = log.places().filter(|one| log[*one].act == Act::Lookup);
        !log.has_replies
            && lookups.any(|one| {
                log[one].size == NONE
                    && log[one].group == NONE
                    && self.choose((one, log[one].key), State::Missing, mode).adds
                        == Some(Source::Fill)
            })
    }

    /// What the replay by `load` has to assume.
    pub(crate) fn warnings(&self, load: &Load) -> Vec<String> {
        let log = &self.log;
        let mut all = Vec::from_iter(log.is_cut.then(|| {
            format!(
                "to limit memory, reactions are learned from only {} uses of keys, which are the first {} commands. Later writes are sent whatever \
                 their reads find, so the results can be wrong; replay only that part, with `head` or with `limit` in a workload",
                format::count(log.uses.len() as u64),
                format::count(log.commands)
            )
        }));
        let lookups: u64 = self.learned().iter().map(|row| row.lookups).sum();
        if Mode::of(load) != Mode::Learn || !log.is_written.contains(&true) {
            return all;
        }
        for (is_hit, taken) in [
            (
                true,
                "to exist, and are written after a miss; if they do not, the hit ratio is too high",
            ),
            (false, "not to exist; if they do, use --on-miss set"),
        ] {
            let counts = self
                .inferred
                .assumed_hits
                .iter()
                .map(|one| if is_hit { one.some } else { one.all - one.some });
            let share = f64::from(counts.clone().sum::<u32>()) / lookups.max(1) as f64;
            if let Some((_, kind)) = counts
                .zip(&log.kinds)
                .max_by_key(|(count, _)| *count)
                .filter(|_| share > ASSUMED_MAX)
            {
                all.push(format!(
                    "{} of the lookups ask for keys that the log has not written, such as `{}`, and it has no replies. They are \
                     taken {taken}. A trace of `cachebench record` has the replies",
                    format::percent(share),
                    log.patterns[kind.pattern]
                ));
            }
        }
        all
    }
}
