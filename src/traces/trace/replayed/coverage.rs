//! Counts which share of a log is left out, and why.

use std::collections::BTreeMap;

use super::Treatment;
use crate::trace::exchange::Exchange;

/// Further names of commands are counted together.
const NAMES_MAX: usize = 32;
/// No command has a longer name.
const NAME_BYTES_MAX: usize = 32;

/// Why a command that may have used keys is not executed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    Unknown,
    Invalid,
    Server,
    Script,
    /// It reads all keys of a server that has keys of others.
    OtherKeys,
    /// A simulation cannot execute it.
    NotEmbedded,
    NotMemcached,
    Database,
}

impl Reason {
    fn text(self) -> &'static str {
        match self {
            Self::Unknown => "cachebench does not know which of their arguments are keys",
            Self::Invalid => "their arguments are invalid",
            Self::Server => "they could change the server",
            Self::Script => "the log lacks the commands that scripts have executed",
            Self::OtherKeys => "they would read other applications' keys on this server",
            Self::NotEmbedded => "the embedded server does not have them",
            Self::NotMemcached => "memcached does not have them",
            Self::Database => "the number of their database is too high",
        }
    }
}

/// What was done with the records of a log.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Coverage {
    records: u64,
    has_commands: bool,
    has_commands_of_scripts: bool,
    /// How often each command occurs that uses no keys.
    ignored: BTreeMap<String, u64>,
    /// Calls of scripts are among them, but count only if the log has no command of any script.
    left_out: BTreeMap<Reason, BTreeMap<String, u64>>,
}

impl Coverage {
    pub(super) fn count_access(&mut self) {
        self.records += 1;
    }

    pub(super) fn count_rejected(&mut self) {
        self.records += 1;
        self.has_commands = true;
    }

    #[inline]
    pub(super) fn count(&mut self, words: &[Vec<u8>], treatment: Treatment, exchange: &Exchange) {
        self.records += 1;
        self.has_commands = true;
        self.has_commands_of_scripts |= exchange.is_in_script;
        let name = words.first().map_or(&[][..], Vec::as_slice);
        match treatment {
            Treatment::Execute(_) => {}
            Treatment::Ignore(_) => count_name(&mut self.ignored, name),
            Treatment::Script => self.leave_out(name, Reason::Script),
            Treatment::LeaveOut(reason) => self.leave_out(name, reason),
        }
    }

    pub(super) fn leave_out(&mut self, name: &[u8], reason: Reason) {
        count_name(self.left_out.entry(reason).or_default(), name);
    }

    fn by_reason(&self) -> impl Iterator<Item = (&Reason, &BTreeMap<String, u64>)> {
        let all = self.left_out.iter();
        all.filter(|(reason, _)| **reason != Reason::Script || !self.has_commands_of_scripts)
    }

    /// How often each command was left out.
    pub fn left_out(&self) -> BTreeMap<String, u64> {
        let mut all = BTreeMap::new();
        for (name, count) in self.by_reason().flat_map(|(_, names)| names) {
            *all.entry(name.clone()).or_default() += count;
        }
        all
    }

    /// How often each command occurs that uses no keys, so that nothing is missing without it.
    pub fn ignored(&self) -> &BTreeMap<String, u64> {
        &self.ignored
    }

    /// How many commands were left out, and how many the log has. The result is none for a trace without commands, of which nothing
    /// is ever left out.
    pub fn counts(&self) -> Option<(u64, u64)> {
        (self.has_commands).then(|| (self.left_out().values().sum(), self.records))
    }

    /// The share of the records that were left out, from 0 to 1.
    pub fn left_out_share(&self) -> f64 {
        let share = |(count, records)| count as f64 / records as f64;
        self.counts().map_or(0.0, share)
    }

    /// The warning for a result, if commands were left out.
    pub fn sentence(&self) -> Option<String> {
        let (count, records) = self.counts().filter(|(count, _)| *count > 0)?;
        let reasons = self.by_reason().map(|(reason, names)| {
            let names = names.iter().map(|(name, count)| format!("{name} {count}"));
            let names = names.collect::<Vec<_>>().join(", ");
            format!("because {} ({names})", reason.text())
        });
        let percent = match self.left_out_share() * 100.0 {
            ..0.1 => "less than 0.1".to_owned(),
            percent => format!("{percent:.1}"),
        };
        Some(format!(
            "{percent}% of the log was left out: {count} of its {records} commands were not replayed, {}. The results lack what \
             these commands did; to avoid this warning, remove them from the log",
            reasons.collect::<Vec<_>>().join(", and ")
        ))
    }
}

fn count_name(counts: &mut BTreeMap<String, u64>, name: &[u8]) {
    let name = name.get(..NAME_BYTES_MAX).unwrap_or(name);
    let mut known = counts.iter_mut();
    if let Some((_, count)) = known.find(|(known, _)| known.as_bytes().eq_ignore_ascii_case(name)) {
        *count += 1;
        return;
    }
    let mut name = name.to_ascii_uppercase().escape_ascii().to_string();
    if counts.len() >= NAMES_MAX && !counts.contains_key(&name) {
        name = "other".to_owned();
    }
    *counts.entry(name).or_default() += 1;
}
