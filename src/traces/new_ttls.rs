//! Gives the keys of a replay the TTLs of its setting `ttl`, in place of the recorded ones.
//!
//! The TTLs are replaced on the way to the cache. The analysis of a log needs the recorded ones to tell which of its lookups missed.

use std::ops::ControlFlow;

use crate::Traces;
use crate::key_pattern::matching::Pattern;
use crate::key_uses::key_uses;
use crate::reactions::{Cue, Sink};
use crate::trace::replayed::{Replayed, number};
use crate::trace::{Access, Key, Kind, ttl_option};
use cachebench_model::command_table::Command;
use cachebench_model::plan::{Effect, NewTtl, Plan, RecordedTrace, Ttl};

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
    fn rewritten(&self, recorded: &Replayed<'_>) -> Option<Words> {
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
    fn followers(&self, write: &Replayed<'_>) -> Vec<Words> {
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

    /// Calls `play` with a sink that passes commands on to `sink`, with their new TTLs.
    #[inline]
    pub(crate) fn around<T>(
        &self,
        sink: &mut dyn Sink,
        play: impl FnOnce(&mut dyn Sink) -> T,
    ) -> T {
        if self.is_empty() {
            return play(sink);
        }
        play(&mut WithNewTtls { ttls: self, sink })
    }
}

struct WithNewTtls<'a> {
    ttls: &'a NewTtls,
    sink: &'a mut dyn Sink,
}

impl WithNewTtls<'_> {
    /// Sends `words` for a single key, at the time of the `recorded` command.
    fn send(&mut self, recorded: &Replayed<'_>, words: &Words, cue: Cue, leader: Option<&[u8]>) {
        if let Some(command) = Command::of(words) {
            let replayed = Replayed {
                words,
                command,
                keys: &[1],
                ..*recorded
            };
            self.sink.command(&replayed, cue, leader);
        }
    }
}

impl Sink for WithNewTtls<'_> {
    fn command(&mut self, recorded: &Replayed<'_>, cue: Cue, leader: Option<&[u8]>) {
        if let Some(words) = self.ttls.rewritten(recorded) {
            return self.send(recorded, &words, cue, leader);
        }
        let later = cue.for_follower();
        self.sink.command(recorded, cue, leader);
        for words in self.ttls.followers(recorded) {
            self.send(recorded, &words, later.clone(), leader);
        }
    }
}

/// Refuses a pattern that matches no key of the traces of `plan`, unless it names keys that the workload generates.
pub(crate) fn check_patterns(plan: &Plan, traces: &Traces) -> Result<(), String> {
    let replays = || plan.loads().filter_map(|load| load.recorded.as_deref());
    let mut unmatched: Vec<_> = replays()
        .flat_map(|trace| &trace.ttls)
        .filter(|new| new.pattern != "*" && !plan.generates_keys_like(&new.pattern))
        .map(|new| (&new.pattern, Rule::new(new)))
        .collect();
    for recorded in replays() {
        if unmatched.is_empty() {
            break;
        }
        // The replay reports a damaged trace.
        let _ = traces.open(recorded)?.for_each_replayed(|request| {
            key_uses(request, &mut |used| {
                unmatched.retain(|(_, rule)| !rule.matches(used.key));
            });
            if unmatched.is_empty() {
                return ControlFlow::Break(());
            }
            ControlFlow::Continue(())
        });
    }
    match unmatched.first() {
        Some((pattern, _)) => Err(format!(
            "no key of the trace matches `{pattern}`, so it cannot get another TTL; write a pattern such as `page:*`, as `cachebench \
             report` shows them"
        )),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What a cache gets for the recorded `line` if `page:*` has a TTL of 10 s, and `cart:*` none.
    fn sent(line: &str) -> String {
        let yaml = "phases: [ replay: { file: t, format: monitor, ttl: { 'page:*': 10s, 'cart:*': none } } ]";
        let plan = cachebench_workload::parse(yaml).unwrap();
        let ttls = NewTtls::new(plan.loads().next().unwrap().recorded.as_ref().unwrap());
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
        let mut lines = Vec::new();
        let sink = &mut |sent: &Replayed<'_>, _, _: Option<&[u8]>| {
            lines.push(String::from_utf8(sent.words.join(&b' ')).unwrap());
        };
        WithNewTtls { ttls: &ttls, sink }.command(&recorded, Cue::default(), None);
        lines.join("; ")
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
