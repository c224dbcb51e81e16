//! Passes on what the embedded server does to its keys.

use embedded_server::server::KeyEvent;

use super::{Kind, RunningTarget};
use cachebench_traffic::KeyNames;
use cachebench_traffic::fates::{Executed, Listener, PatternOf, SharedFates};

/// The clock of an embedded server whose keys are observed.
#[derive(Debug, Clone, Copy)]
pub struct ObservedSince(u64);

impl RunningTarget {
    /// Whether the server tells of each eviction.
    pub fn reports_keys(&self) -> bool {
        matches!(self.kind, Kind::Embedded(_))
    }

    /// From now on, tells `fates` what happens to each key, if the server can.
    pub fn observe_keys(
        &self,
        fates: SharedFates,
        pattern_of: Option<PatternOf>,
    ) -> Option<ObservedSince> {
        let embedded = self.embedded()?;
        let origin_us = embedded.now_us();
        let mut listener = Listener::new(fates, KeyNames::new(&self.keys), pattern_of, origin_us);
        embedded.visit(move |server| {
            server.observe_keys(move |at_us, database, name, event| {
                let key = (database.index(), name);
                match event {
                    KeyEvent::Evicted => listener.evicted(key, at_us),
                    KeyEvent::Refused => listener.refused(key, at_us),
                    KeyEvent::Named {
                        command,
                        has_missed,
                        is_present,
                        expire_ms,
                    } => {
                        let executed = Executed {
                            command,
                            has_missed,
                            is_present,
                            expire_ms,
                        };
                        listener.executed(key, at_us, executed);
                    }
                }
            });
        });
        Some(ObservedSince(origin_us))
    }

    /// The time of the server's events now.
    pub fn observed_us(&self, since: ObservedSince) -> u64 {
        match &self.kind {
            Kind::Embedded(embedded) => embedded.now_us().saturating_sub(since.0),
            _ => 0,
        }
    }
}
