//! Gives the keys of a replay the TTLs of its setting `ttl`, in place of the recorded ones.
//!
//! The TTLs are replaced on the way to the cache. The analysis of a log needs the recorded ones to tell which of its lookups missed.

use crate::key_pattern::matching::Pattern;
use crate::trace::replayed::{Replayed, number};
use crate::trace::{Access, Key, Kind, ttl_option};
use cachebench_model::plan::{Effect, NewTtl, RecordedTrace, Ttl};

type Words = Vec<Vec<u8>>;

#[derive(Debug, Default)]
pub struct NewTtls(Vec<Rule>);

#[derive(Debug)]
struct Rule {
    /// `None` for all keys, including those that a trace only numbers.
    pattern: Option<Pattern>,
    /// 0 if the keys do not expire.
    ttl_ms: u64,
}

impl Rule {
    fn new(NewTtl { pattern, ttl }: &NewTtl) -> Self {
        Self {
            pattern: (pattern != "*").then(|| Pattern::new(pattern)),
            ttl_ms: match ttl {
                Ttl::After(time) => u64::try_from(time.as_millis()).unwrap_or(u64::MAX),
                _ => 0,
            },
        }
    }

    fn matches(&self, key: Key<'_>) -> bool {
        match (&self.pattern, key) {
            (None, _) => true,
            (Some(pattern), Key::Name(name)) => pattern.matches(name),
            (Some(_), Key::Id(_)) => false,
        }
    }
}

impl NewTtls {
    pub fn new(trace: &RecordedTrace) -> Self {
        Self(trace.ttls.iter().map(Rule::new).collect())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    #[inline]
    fn ttl_ms(&self, key: Key<'_>) -> Option<u64> {
        Some(self.0.iter().find(|rule| rule.matches(key))?.ttl_ms)
    }

    /// Returns the new TTL of a row of a table, or 0 if its key does not expire. A row that would only set a TTL then rewrites the key.
    #[inline]
    pub fn apply_to_row(&self, row: &mut Access<'_>) -> Option<u64> {
        let ttl_ms = self.ttl_ms(row.key)?;
        match row.kind {
            // This deletes the key.
            Kind::Expire if row.ttl_s == Some(0) => return None,
            Kind::Expire if ttl_ms == 0 => row.kind = Kind::Replace,
            _ => {}
        }
        Some(ttl_ms)
    }

    /// Returns the words of a command with the new TTL of its key, if the command decides that TTL.
    pub(crate) fn rewritten(&self, recorded: &Replayed<'_>) -> Option<Words> {
        let name = recorded.command.name;
        let [_, key, arguments @ ..] = recorded.words else {
            return None;
        };
        let ttl_ms = self.ttl_ms(Key::Name(key))?;
        let time = ttl_ms.to_string().into_bytes();
        let px = match ttl_ms {
            0 => Vec::new(),
            _ => vec![b"PX".to_vec(), time.clone()],
        };
        let command = |name: &str, rest: &[&[Vec<u8>]]| {
            [vec![name.into(), key.clone()], rest.concat()].concat()
        };
        // The reader has turned each date into a TTL, unless it had passed. Such a command deletes its key, as a TTL of 0 does.
        if ttl_option(recorded.words, ["pxat", "keepttl"]).is_some() {
            return None;
        }
        Some(match (name, arguments) {
            ("set", _) => {
                let mut words = recorded.words.to_vec();
                if let Some(place) = ttl_option(&words, ["ex", "px"]) {
                    words.drain(place..words.len().min(place + 2));
                }
                words.extend(px);
                words
            }
            ("setex" | "psetex", [_, value @ ..]) => command("SET", &[value, &px]),
            ("getex", [_, ..]) if ttl_ms == 0 => command("GETEX", &[&[b"PERSIST".to_vec()]]),
            ("getex", [_, ..]) => command("GETEX", &[&px]),
            ("restore", [_, rest @ ..]) => command("RESTORE", &[&[time], rest]),
            ("expire" | "pexpire", [old, ..]) if number::<i64>(old)? <= 0 => return None,
            ("expire" | "pexpire" | "persist", _) if ttl_ms == 0 => command("PERSIST", &[]),
            ("expire" | "pexpire", [_, conditions @ ..]) => {
                command("PEXPIRE", &[&[time], conditions])
            }
            ("persist", _) => command("PEXPIRE", &[&[time]]),
            _ => return None,
        })
    }

    /// The commands that must follow a write which was not rewritten, because it can leave its keys with another TTL or with none.
    pub(crate) fn followers(&self, write: &Replayed<'_>) -> Vec<Words> {
        let command = write.command;
        let sets_ttls = command.in_ms.is_some() || command.date.is_some();
        let grows = command.growth(|_| false).is_some();
        let may_create = command.effect == Some(Effect::Write) || grows && !sets_ttls;
        if !may_create {
            return Vec::new();
        }
        let follower = |place: &usize| {
            let key = write.words.get(*place)?.clone();
            let ttl_ms = self.ttl_ms(Key::Name(&key))?;
            let time = ttl_ms.to_string().into_bytes();
            match (command.name, ttl_ms) {
                ("msetex", 0) => Some(vec![b"PERSIST".into(), key]),
                ("msetex", _) => Some(vec![b"PEXPIRE".into(), key, time]),
                (_, 0) => None,
                // With NX, a later write does not restart the TTL, as it would not have restarted a recorded one.
                _ => Some(vec![b"PEXPIRE".into(), key, time, b"NX".into()]),
            }
        };
        write.keys.iter().filter_map(follower).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::command_table::Command;

    /// What a cache gets for the recorded `line` if `page:*` has a TTL of 10 s, and `cart:*` none.
    fn sent(line: &str) -> String {
        let yaml = "phases: [ replay: { file: t, format: monitor, ttl: { 'page:*': 10s, 'cart:*': none } } ]";
        let plan = cachebench_workload::parse(yaml).unwrap();
        let ttls = NewTtls::new(
            plan.first()
                .loads()
                .next()
                .unwrap()
                .recorded
                .as_ref()
                .unwrap(),
        );
        let words: Words = line.split(' ').map(Vec::from).collect();
        let command = Command::of(&words).unwrap();
        let mut keys = Vec::new();
        command.find_keys(&words, &mut keys);
        let recorded = Replayed {
            number: 0,
            at_ns: 0,
            database: 0,
            words: &words,
            command,
            keys: &keys,
            exchange: Default::default(),
        };
        let sent = match ttls.rewritten(&recorded) {
            Some(words) => vec![words],
            None => [vec![words.clone()], ttls.followers(&recorded)].concat(),
        };
        let lines: Vec<_> = sent.iter().map(|words| words.join(&b' ')).collect();
        String::from_utf8(lines.join(&b"; "[..])).unwrap()
    }

    #[test]
    fn every_way_to_set_a_ttl_gets_the_new_one() {
        for (recorded, expected) in [
            ("SET page:1 ex", "SET page:1 ex PX 10000"),
            ("SET page:1 v EX 60 NX", "SET page:1 v NX PX 10000"),
            ("SET cart:1 v PX 60", "SET cart:1 v"),
            ("SETEX page:1 60 v", "SET page:1 v PX 10000"),
            ("PSETEX cart:1 60 v", "SET cart:1 v"),
            ("GETEX page:1 EX 60", "GETEX page:1 PX 10000"),
            ("GETEX cart:1 EX 60", "GETEX cart:1 PERSIST"),
            ("EXPIRE page:1 60 GT", "PEXPIRE page:1 10000 GT"),
            ("EXPIRE cart:1 60", "PERSIST cart:1"),
            ("PERSIST page:1", "PEXPIRE page:1 10000"),
            ("RESTORE page:1 0 v", "RESTORE page:1 10000 v"),
        ] {
            assert_eq!(sent(recorded), expected);
        }
    }

    #[test]
    fn a_write_that_takes_no_ttl_is_followed_by_one() {
        for write in [
            "HSET page:1 f v",
            "INCR page:1",
            "MSET cart:1 v page:1 v user:1 v",
            "SET page:1 v KEEPTTL",
        ] {
            assert_eq!(sent(write), format!("{write}; PEXPIRE page:1 10000 NX"));
        }
    }

    #[test]
    fn reads_deletions_and_other_keys_stay_as_they_are() {
        for recorded in [
            "GETEX page:1",
            "HGET page:1 f",
            "DEL page:1",
            "EXPIRE page:1 0",
            "EXPIRE cart:1 -1",
            "HSET cart:1 f v",
            "SET user:1 v EX 60",
        ] {
            assert_eq!(sent(recorded), recorded);
        }
    }
}
