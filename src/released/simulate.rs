//! The released items of `cachebench::simulate`.

use crate::recording::model::Recording;
use crate::sizing::server_memory::ServerMemory;
use crate::workload::plan::Plan;
use cachebench_simulator::request::{Kind, Request};
use cachebench_traces::Traces;

#[doc(hidden)]
pub use crate::released::old_paths::in_simulate::*;
pub use cachebench_simulator::{CacheSetting, CacheSize, Classify, Policy, SimulateError};

/// A read or write of a key in a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyAccess {
    /// When the request is sent, in milliseconds since the start of the plan.
    pub at_ms: u64,
    /// The number of the key. Keys are numbered from 0.
    pub key: u32,
    /// Memory of the key with its value in bytes; 0 if the request does not tell the size of the value.
    pub bytes: u32,
    /// Whether the request is a read.
    pub is_read: bool,
    /// The class that the caller's function has returned for the key's name, or 0 without such a function.
    pub class: u8,
}

/// An access to a key of a plan, or its removal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyEvent {
    /// The key is read or written.
    Access(KeyAccess),
    /// The key expires or is deleted. The number is that of [`KeyAccess::key`].
    Removal(u32),
}

pub fn for_each_event(
    plan: &Plan,
    server: ServerMemory,
    classes: Option<Classify<'_>>,
    accept: &mut impl FnMut(KeyEvent),
) -> Result<(), SimulateError> {
    cachebench_simulator::for_each_chunk(
        &plan.into(),
        &Traces::default(),
        server,
        classes,
        &mut |chunk| {
            chunk.iter().filter_map(event).for_each(&mut *accept);
        },
    )
}

fn event(request: &Request) -> Option<KeyEvent> {
    match request.kind {
        Kind::Read | Kind::Peek | Kind::ReadAndFill | Kind::Write | Kind::Add => {
            Some(KeyEvent::Access(KeyAccess {
                at_ms: request.at_ms,
                key: request.key,
                bytes: request.bytes,
                is_read: request.kind.is_read(),
                class: request.class,
            }))
        }
        Kind::Delete | Kind::Expire => Some(KeyEvent::Removal(request.key)),
        Kind::SetTtl | Kind::Replace => None,
    }
}

pub fn simulate(
    plan: &Plan,
    settings: &[CacheSetting],
    share: f64,
    command: Vec<String>,
) -> Result<Recording, SimulateError> {
    Ok((&cachebench_simulator::simulate(
        &plan.into(),
        &Traces::default(),
        settings,
        share,
        command,
    )?)
        .into())
}

pub mod variants {

    use crate::simulate::{CacheSetting, CacheSize, Policy, SimulateError};
    use crate::sizing::server_memory::ServerMemory;
    use crate::workload::plan::Plan;
    use cachebench_stored::convert::changed;

    pub use cachebench_simulator::variants::size;

    pub fn choose(
        plan: &mut Plan,
        server: Option<ServerMemory>,
        policies: &[Policy],
        sizes: &[CacheSize],
        share: f64,
    ) -> Result<Vec<CacheSetting>, SimulateError> {
        changed(plan, |own| {
            cachebench_simulator::variants::choose(
                own,
                &Default::default(),
                server,
                policies,
                sizes,
                share,
            )
        })
    }

    pub fn of_workload(
        plan: &Plan,
        server: Option<ServerMemory>,
    ) -> Result<Vec<CacheSetting>, SimulateError> {
        cachebench_simulator::variants::of_workload(&plan.into(), server)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_event_of_a_read_has_no_size() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("trace.monitor");
        let commands = [r#""SET" "a" "1234""#, r#""GET" "a""#, r#""GET" "b""#];
        let lines =
            commands.map(|command| format!("1700000000.000000 [0 127.0.0.1:1] {command}\n"));
        std::fs::write(&path, lines.concat()).unwrap();
        let replay = format!("file: {}, format: monitor", path.display());
        let yaml =
            format!(r#"{{ values: {{ template: "{{i}}" }}, phases: [ replay: {{ {replay} }} ] }}"#);
        let plan = cachebench_workload::parse(&yaml).unwrap();
        let mut has_size = Vec::new();
        for_each_event(&(&plan).into(), ServerMemory::Redis82, None, &mut |event| {
            if let KeyEvent::Access(access) = event {
                has_size.push(access.bytes > 0);
            }
        })
        .unwrap();
        assert_eq!(has_size, [true, false, false]);
    }
}
