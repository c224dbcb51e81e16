//! Finds for each pattern of the candidate the one of the baseline, also if it was renamed.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use cachebench_model::usage::{NO_KEY, PatternUsage, Usage};

/// A pattern in both traces. It is unused in one of them if it is new or gone.
#[derive(Debug, Clone, Copy)]
pub struct Pair<'a> {
    pub before: &'a PatternUsage,
    pub now: &'a PatternUsage,
    /// The index of `now` in its trace.
    pub(super) index: usize,
    /// Whether two single keys were taken for a renamed one, although others would have fitted as well.
    pub(super) is_guessed: bool,
}

impl<'a> Pair<'a> {
    pub fn name(&self) -> &'a str {
        &self.now.name
    }

    pub fn is_renamed(&self) -> bool {
        self.before.name != self.now.name
    }

    pub fn both<T>(&self, of: impl Fn(&'a PatternUsage) -> T) -> [T; 2] {
        [of(self.before), of(self.now)]
    }

    /// Whether each key belongs to one test, so that new tests cannot change what is done with it.
    pub(super) fn is_of_single_tests(&self, traces: [&Usage; 2]) -> bool {
        self.now.has_random_keys || traces.iter().all(|trace| trace.flushes > 1)
    }

    pub fn is_polled(&self) -> bool {
        self.before.sent.is_polled() || self.now.sent.is_polled()
    }
}

pub(super) fn of<'a>(baseline: &'a Usage, candidate: &'a Usage) -> Vec<Pair<'a>> {
    let both = baseline
        .patterns
        .iter()
        .zip(&candidate.patterns)
        .enumerate();
    let all = both.map(|(index, (before, now))| Pair {
        before,
        now,
        index,
        is_guessed: false,
    });
    let mut pairs: Vec<Pair<'a>> = all
        .filter(|pair| pair.before.is_used() || pair.now.is_used())
        .collect();
    let having = |is_used: [bool; 2]| {
        let all = pairs.iter().enumerate();
        all.filter(move |(_, one)| {
            one.both(PatternUsage::is_used) == is_used && one.name() != NO_KEY
        })
    };
    let mut renames = Vec::new();
    for (old, gone) in having([true, false]) {
        for (new, added) in having([false, true]) {
            renames
                .extend(likeness(gone.before, added.now).map(|score| (Reverse(score), old, new)));
        }
    }
    renames.sort_unstable();
    let mut taken = BTreeSet::new();
    for &(score, old, new) in &renames {
        if !taken.contains(&old) && !taken.contains(&new) {
            taken.extend([old, new]);
            let mut rivals = renames
                .iter()
                .filter(|one| (one.1 == old) != (one.2 == new));
            pairs[new].is_guessed =
                pairs[new].now.sent.keys == 1 && rivals.any(|one| one.0 == score);
            pairs[new].before = pairs[old].before;
            pairs[old].before = pairs[old].now;
        }
    }
    pairs.retain(|pair| pair.before.is_used() || pair.now.is_used());
    pairs.sort_by_key(|pair| Reverse(pair.now.sent.commands.max(pair.before.sent.commands)));
    pairs
}

/// How much `new` looks like `old` under another name, if it does at all.
fn likeness(old: &PatternUsage, new: &PatternUsage) -> Option<usize> {
    let [old_words, new_words] = [old, new].map(|one| {
        let words = one.name.split(|letter: char| !letter.is_alphabetic());
        // The `v` of a version says nothing.
        words.filter(|word| word.len() > 1).collect::<BTreeSet<_>>()
    });
    let common = old_words.intersection(&new_words).count();
    let has_same_words = common > 0 && common == old_words.len().min(new_words.len());
    let [old_commands, new_commands] = [old, new].map(|one| {
        let commands = one.sent.by_command.keys();
        commands.collect::<BTreeSet<_>>()
    });
    let is_close = |a: u64, b: u64| a.abs_diff(b) * 10 <= a.max(b);
    let has_same_use = is_close(old.sent.keys, new.sent.keys)
        && (is_close(old.sent.key_uses, new.sent.key_uses) || common > 0);
    let has_most_words = 3 * common > 2 * old_words.len().max(new_words.len());
    let shares_commands = !old_commands.is_disjoint(&new_commands);
    let is_renamed = match has_same_words {
        true => shares_commands || has_same_use,
        false => {
            has_same_use && old_commands == new_commands
                || has_most_words && shares_commands && is_close(old.sent.keys, new.sent.keys)
        }
    };
    is_renamed.then(|| 2 * common + usize::from(has_same_use))
}
