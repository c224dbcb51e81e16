//! The rules for a trace as a whole: commands that work on all keys, and signs that tests are missing.

use std::collections::BTreeSet;

use super::finding::{Change, Finding, Metric, Verdict, upper};
use super::leeway::Leeway;
use super::pairs::Pair;
use cachebench_model::stats::format;
use cachebench_model::usage::{NO_KEY, PatternUsage, Usage};

/// The subject of findings about the whole trace.
const TRACE: &str = "trace";
const LEFT_OUT_MAX: f64 = 0.1;

pub(super) fn changes(traces: [&Usage; 2], pairs: &[Pair<'_>]) -> Vec<Change> {
    let commands = traces[1].database_commands.keys().map(|(name, _)| *name);
    let commands = commands.collect::<BTreeSet<_>>().into_iter();
    let commands = commands.filter_map(|name| database_command(traces, name));
    let changes = commands
        .chain(missing_tests(traces, pairs).or_else(|| other_tests(pairs)))
        .chain(unread_commands(traces[1]));
    let of_no_pattern = |change| Change {
        is_of_pattern: false,
        ..change
    };
    changes.map(of_no_pattern).collect()
}

fn database_command(traces: [&Usage; 2], command: &'static str) -> Option<Change> {
    let of = |trace: usize, wanted: &'static str| {
        let all = traces[trace].database_commands.iter();
        all.filter(move |((name, _), _)| *name == wanted)
    };
    let calls_of = |name| [0, 1].map(|trace| of(trace, name).map(|(_, calls)| calls).sum::<u64>());
    let calls = calls_of(command);
    if calls[1] <= calls[0] {
        return None;
    }
    let name = upper(command);
    let new = of(1, command).find(|(call, _)| !traces[0].database_commands.contains_key(call));
    let sentence = match new {
        Some(((_, glob), _)) if glob.is_empty() => format!("new: {name}"),
        Some(((_, glob), _)) => format!("new: {name} `{glob}`"),
        None => format!("more calls of {name}"),
    };
    let change = Change::of_count(&name, Metric::Commands, (calls, "call"), sentence);
    // SCAN does not block the server, and is what KEYS should be replaced by. But each one still walks through all keys.
    if command == "scan" && new.is_some() {
        let keys = calls_of("keys");
        let is_repeated = calls[1] - calls[0] > super::contents::FEW && keys[1] >= keys[0];
        return Some(change.verdict(if is_repeated {
            Verdict::Inconclusive
        } else {
            Verdict::Harmless
        }));
    }
    // A suite that cleans up after each test does so more often with more tests, and each test may have its own prefix.
    let globs = [0, 1].map(|trace| of(trace, command).count() as u64);
    let has_own_globs = globs[0] > 2 && globs[0] * 2 > calls[0];
    Some(match new {
        Some(_) if !has_own_globs => change,
        _ => change.beyond(1.0, 5.0).verdict(Verdict::Inconclusive),
    })
}

/// A limit that cannot be checked has not been kept.
pub(super) fn unchecked_errors(traces: [&Usage; 2], leeway: &Leeway) -> Option<Finding> {
    let sentence =
        "the tolerance for errors cannot be checked, because a log of MONITOR has no replies";
    let change = Change::new(TRACE, Metric::Errors, [0.0; 2], sentence.to_owned());
    (leeway.limits(Metric::Errors) && traces.iter().any(|trace| !trace.is_recorded))
        .then(|| change.verdict(Verdict::Inconclusive).finding)
}

/// Such as the commands of modules.
fn unread_commands(candidate: &Usage) -> Option<Change> {
    let share = candidate.left_out_share;
    let sentence = format!(
        "{} of the commands could not be judged, see the notes",
        format::percent(share)
    );
    let change = Change::new(TRACE, Metric::Commands, [0.0, share], sentence);
    (share > LEFT_OUT_MAX).then(|| change.verdict(Verdict::Inconclusive))
}

/// Nothing is compared if the baseline was recorded from other tests.
fn other_tests(pairs: &[Pair<'_>]) -> Option<Change> {
    let keyed = pairs.iter().filter(|pair| pair.name() != NO_KEY);
    let uses: BTreeSet<_> = keyed.map(|pair| pair.both(PatternUsage::is_used)).collect();
    let sentence =
        "the traces have no key pattern in common, so the baseline may be from other tests";
    let change = Change::new(TRACE, Metric::Commands, [0.0, 1.0], sentence.to_owned());
    (uses.contains(&[true, false]) && !uses.contains(&[true, true])).then_some(change)
}

fn missing_tests(traces: [&Usage; 2], pairs: &[Pair<'_>]) -> Option<Change> {
    if let Some(code) = traces[1].exit_code.filter(|code| *code != 0) {
        let sentence = format!(
            "the recorded command has ended with exit code {code}, so tests may be missing"
        );
        return Some(Change::new(TRACE, Metric::Errors, [0.0, 1.0], sentence));
    }
    // Batches save commands, but not uses of keys.
    let steady = || pairs.iter().filter(|pair| !pair.is_polled());
    let uses = [0, 1].map(|side| {
        steady()
            .map(|pair| pair.both(|one| one.sent.key_uses)[side])
            .sum::<u64>()
    });
    let keys = [0, 1].map(|side| {
        let of = |pair: &Pair<'_>| pair.both(|one| one.sent.commands_per_key.count())[side];
        pairs.iter().map(of).sum::<u64>()
    });
    let sentence = "the trace is less than half as long as the baseline, so tests may be missing";
    let commands = traces.map(|one| one.commands);
    let change = Change::of_count(
        TRACE,
        Metric::Commands,
        (commands, "command"),
        sentence.to_owned(),
    );
    let is_short =
        (uses[1] * 2 < uses[0] || keys[1] * 2 < keys[0]) && commands[1] * 2 < commands[0];
    is_short.then(|| change.verdict(Verdict::Inconclusive))
}
