//! The commands of the touches that a watch shows. An idle time is the same after one command as after several.

use crate::log::Log;
use crate::sample::capture::Capture;
use crate::sample::watch::record::{AccessSource, Watch};
use cachebench_formulas::Commands;

/// Returns them for each pattern of the watch.
pub(super) fn of(watch: &Watch, capture: &Capture, log: Option<&Log>) -> Vec<Commands> {
    // An LFU counter has counted each of them already.
    if watch
        .segments
        .iter()
        .any(|segment| segment.accesses == AccessSource::LfuCounter)
    {
        return Vec::new();
    }
    let of_pattern = |name: &String| {
        let logged = log
            .iter()
            .flat_map(|log| &log.patterns)
            .find(|pattern| pattern.name == *name);
        logged
            .and_then(|pattern| pattern.habits.commands())
            .unwrap_or_else(|| {
                let keys = capture
                    .sample
                    .sampled
                    .iter()
                    .filter(|key| key.pattern == *name);
                let has_ttl =
                    2 * keys.clone().filter(|key| key.ttl_s.is_some()).count() > keys.count();
                Commands::implied(
                    capture.kinds.get(name).map_or("", |kind| &kind.value_type),
                    has_ttl,
                )
            })
    };
    watch.patterns.iter().map(of_pattern).collect()
}

/// Says so if the better of LRU and LFU depends on a guess. `lfu_effect` returns the share by which LFU has more misses with such commands.
pub(crate) fn deciding_guess(
    names: &[String],
    commands: &[Commands],
    mut lfu_effect: impl FnMut(&[Commands]) -> Option<f64>,
) -> Option<String> {
    let mut guessed = (0..commands.len())
        .filter(|place| commands[*place].is_guess)
        .peekable();
    guessed.peek()?;
    let usual = lfu_effect(commands)?;
    let deciding = guessed.find(|place| {
        let mut other = commands.to_vec();
        other[*place] = Commands::TWO_TO_STORE;
        lfu_effect(&other).is_some_and(|effect| effect * usual < 0.0)
    })?;
    Some(format!(
        "These sources cannot tell whether LRU or LFU is better. That depends on whether one command or several store each of the keys \
         `{}`, because LFU counts every command. A log from `cachebench capture --with-log` shows it.",
        names.get(deciding)?
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_guess_that_turns_the_ranking_is_named() {
        let names = ["page:*", "search:*"].map(str::to_owned);
        let found = |searches| {
            deciding_guess(
                &names,
                &[Commands::implied("string", true), searches],
                |all| Some(all[1].per_store - 1.2),
            )
        };
        assert!(
            found(Commands::implied("hash", false))
                .unwrap()
                .contains("`search:*`")
        );
        assert_eq!(found(Commands::implied("hash", true)), None);
        assert_eq!(found(Commands::ONE), None);
    }
}
