//! Lists what the replay of a trace may write, without a server: for the size of its keys, and to delete its keys by name.

use std::ops::ControlFlow;
use std::sync::Arc;

use super::logged::{Databases, Sending};
use crate::resp::value::Value;
use cachebench_model::command_table::{Command, Flag, Growth};
use cachebench_model::plan::Effect;
use cachebench_traces::key_uses::number;
use cachebench_traces::reactions::{Cue, Reactions, Script};
use cachebench_traces::trace::replayed::{Commands, Replayed};
use cachebench_traces::trace::{Access, Action, Key, Kind, Trace, TraceError};
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;
use cachebench_traffic::{NumberedText, ValueGenerator};

/// What a request stores under a key.
#[derive(Debug, Clone, Copy)]
pub struct Stored {
    /// The length of its data, or `u64::MAX` if the request does not show it.
    pub bytes: u64,
    /// Whether it takes the place of the old value.
    pub replaces: bool,
}

impl Stored {
    fn whole(bytes: u64) -> Self {
        Self {
            bytes,
            replaces: true,
        }
    }

    fn by(command: &Command, words: &[Vec<u8>]) -> Self {
        let has_option =
            |option: &str| (words.iter()).any(|word| word.eq_ignore_ascii_case(option.as_bytes()));
        let bytes = match command.growth(has_option) {
            Some(Growth::Unknown | Growth::ToOffset(_)) => u64::MAX,
            _ => words.iter().skip(2).map(|word| word.len() as u64).sum(),
        };
        Self {
            bytes,
            replaces: false,
        }
    }
}

/// Receives the name of a key on the server, and what is stored there.
pub type Tell<'t> = dyn FnMut(&[u8], Stored) -> ControlFlow<()> + 't;

/// Calls `tell` for every write of the phase `traffic`, as if all reads missed. `databases` is shared by the phases of a run.
pub fn for_each_write(
    (mut trace, reactions): (Trace, Arc<Reactions>),
    traffic: &PhaseTraffic<'_>,
    databases: &mut Databases,
    tell: &mut Tell<'_>,
) -> Result<ControlFlow<()>, TraceError> {
    let prefix = traffic.load.recorded.as_ref().map(|one| one.prefix.clone());
    let mut writes = Writes {
        sending: Sending {
            prefix: prefix.unwrap_or_default().into_bytes(),
            is_ours: false,
            is_cluster: false,
            is_memcached: false,
            fills: traffic.load.fills(),
            awaits_fills: false,
            speedup: 1.0,
        },
        names: NumberedText::new(&traffic.keys.name),
        values: ValueGenerator::new(traffic.values, traffic.seed),
        left: traffic.load.until.count().unwrap_or(u64::MAX),
        buffer: Vec::new(),
    };
    let (mut commands, mut flow) = (Commands::default(), ControlFlow::Continue(()));
    let mut script = Script::new(reactions, traffic.load, writes.values.clone());
    let mut has_more = true;
    while has_more && flow.is_continue() {
        has_more = script.next_initial_key(&mut |one: &Replayed<'_>, cue, _: Option<&[u8]>| {
            if flow.is_continue() {
                flow = writes.of_command((one, cue), databases, tell);
            }
        });
    }
    while writes.left > 0 && flow.is_continue() {
        let next = trace.next_exchange()?;
        if let Some((request, _)) = next
            && let Action::Access(access) = request.action
        {
            flow = writes.of_access(access, tell);
            continue;
        }
        let mut send = |one: &Replayed<'_>, cue: Cue, _: Option<&[u8]>| {
            if flow.is_continue() {
                flow = writes.of_command((one, cue), databases, tell);
            }
        };
        let Some((request, exchange)) = &next else {
            commands.finish(&mut |one| script.accept(one, &mut send));
            script.finish(&mut send);
            break;
        };
        commands.accept(request, exchange, &mut |one| script.accept(one, &mut send));
    }
    Ok(flow)
}

struct Writes {
    sending: Sending,
    names: NumberedText,
    values: ValueGenerator,
    /// Number of requests that the phase still takes from the trace.
    left: u64,
    buffer: Vec<u8>,
}

impl Writes {
    fn of_access(&mut self, access: Access<'_>, tell: &mut Tell<'_>) -> ControlFlow<()> {
        self.left -= 1;
        let is_read_only = access.kind == Kind::Get && !self.sending.fills;
        if is_read_only || matches!(access.kind, Kind::Delete | Kind::Expire) {
            return ControlFlow::Continue(());
        }
        let name = &mut self.buffer;
        name.clear();
        match access.key {
            Key::Id(number) => self.names.append(number, name),
            Key::Name(own) => name.extend(self.sending.prefix.iter().chain(own)),
        }
        let generated = || self.values.length(number(name)) as u64;
        let bytes = access.size.map_or_else(generated, u64::from);
        tell(name, Stored::whole(bytes))
    }

    fn of_command(
        &mut self,
        (one, cue): (&Replayed<'_>, Cue),
        databases: &mut Databases,
        tell: &mut Tell<'_>,
    ) -> ControlFlow<()> {
        self.buffer.clear();
        let Ok(logged) = self.sending.encode((one, cue), databases, &mut self.buffer) else {
            return ControlFlow::Continue(());
        };
        self.left = self.left.saturating_sub(logged.cue.is_counted.into());
        let command = one.command;
        let deletes = command.effect == Some(Effect::Delete) && one.keys.len() < 2
            || matches!(command.name, "del" | "unlink");
        if !command.has(Flag::Write) || deletes || one.keys.is_empty() {
            return ControlFlow::Continue(());
        }
        // The command as it is sent has the names of the keys on the server. MOVE has become RENAMENX there.
        let Ok(Value::List(sent)) = Value::parse(&self.buffer) else {
            return ControlFlow::Continue(());
        };
        let places = if command.name == "move" {
            &[1, 2]
        } else {
            one.keys
        };
        for place in places {
            let Some(Value::Text(name)) = sent.get(*place) else {
                continue;
            };
            let stored = match one.whole_value(*place) {
                Some(value) => Stored::whole(value.len() as u64),
                // An added write follows a miss, and not each hit.
                None => Stored {
                    replaces: logged.cue.is_added,
                    ..Stored::by(command, one.words)
                },
            };
            tell(name, stored)?;
        }
        ControlFlow::Continue(())
    }
}
