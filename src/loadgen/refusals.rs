//! Decides which error replies say that a server is not ready for a request. Others, such as OOM and WRONGTYPE, are results.

use super::counts::Counts;
use super::outages::{Demand, KeyAccess, OutageWatch};
use cachebench_model::error_reply::{self, refuses_all, refuses_writes};
use cachebench_model::recording::outages::Symptom;

/// This many general errors in a row are no chance if fewer than one in as many requests failed before.
const GENERAL_ERRORS_MIN: u64 = 10;

/// What an error code says about the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Refusal {
    NotReady(Symptom),
    /// The request may be wrong, or a proxy may have lost its server.
    General,
    /// It only repeats the error of an earlier command in a transaction.
    Aborted,
}

impl Refusal {
    /// Returns `None` if the server has served the request.
    pub(crate) fn of(code: &[u8]) -> Option<Self> {
        Some(match code {
            _ if refuses_writes(code) => Self::NotReady(Symptom::RefusedWrites),
            _ if refuses_all(code) => Self::NotReady(Symptom::Errors),
            b"node_lost" | b"node_unreachable" | b"request_timeout" => {
                Self::NotReady(Symptom::Unreachable)
            }
            b"EXECABORT" => Self::Aborted,
            b"ERR" | b"SERVER_ERROR" => Self::General,
            // Some proxies have no codes, as in `upstream failure`.
            _ if !code.first().is_some_and(u8::is_ascii_uppercase) => Self::General,
            _ => return None,
        })
    }
}

/// Returns how the encoded replies of a node to a request with this number of `commands` show that it is not ready.
pub(crate) fn symptom_of(replies: &[u8], commands: u8) -> Option<Symptom> {
    // The commands of a transaction before EXEC have replies of one line.
    let mut lines = replies.split(|byte| *byte == b'\n').take(commands.into());
    let error = lines.find_map(|line| line.strip_prefix(b"-"))?;
    match Refusal::of(error_reply::code(error))? {
        Refusal::NotReady(symptom) => Some(symptom),
        Refusal::General | Refusal::Aborted => None,
    }
}

/// The refusals of a single server that one worker has not told the [`OutageWatch`] yet.
#[derive(Debug, Default)]
pub(crate) struct Refusals {
    count: u64,
    last: Option<(Symptom, KeyAccess)>,
    /// The general errors since the last success, and the worker's counts at that success.
    general: u64,
    served: Counts,
    told_replies: u64,
    told_writes: u64,
}

impl Refusals {
    #[cold]
    pub(crate) fn add(&mut self, code: &[u8], access: KeyAccess) {
        let Some(refusal) = Refusal::of(code) else {
            return;
        };
        self.count += 1;
        match refusal {
            Refusal::NotReady(symptom) => self.last = Some((symptom, access)),
            Refusal::Aborted => {}
            Refusal::General => {
                self.general += 1;
                let is_unusual = self.served.errors * GENERAL_ERRORS_MIN < self.served.operations;
                // One wrong command among others is no outage, so any success ends this one.
                if is_unusual && self.general >= GENERAL_ERRORS_MIN {
                    self.last.get_or_insert((Symptom::Errors, KeyAccess::Read));
                }
            }
        }
    }

    /// Tells `watch` of a batch of replies, after which the worker has these `counts` and this number of `answered_writes`.
    #[inline]
    pub(crate) fn tell(
        &mut self,
        watch: &OutageWatch,
        counts: &Counts,
        answered_writes: u64,
        now_ns: u64,
    ) {
        let replies =
            counts.operations - std::mem::replace(&mut self.told_replies, counts.operations);
        let writes = answered_writes - std::mem::replace(&mut self.told_writes, answered_writes);
        let refusals = std::mem::take(&mut self.count);
        if replies > refusals {
            // One refusal can undo all writes of a transaction.
            let has_written = writes > 0 && refusals == 0;
            watch.note_success(
                Demand::of_server(KeyAccess::of(!has_written, false)),
                now_ns,
            );
            self.served = *counts;
            self.general = 0;
        }
        if let Some((symptom, access)) = self.last.take() {
            watch.note_trouble(Demand::of_server(access), symptom, now_ns..now_ns);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::outages::Affected;

    /// After `successes` reads, each millisecond has a write that gets the error `code`, and a successful read if `has_reads`.
    fn found(successes: u64, code: &[u8], has_reads: bool) -> Vec<(Affected, Symptom)> {
        let watch = OutageWatch::default();
        let mut refusals = Refusals::default();
        let mut counts = Counts {
            operations: successes,
            ..Counts::default()
        };
        refusals.tell(&watch, &counts, 0, 0);
        for ms in 1..200 {
            counts.operations += 1 + u64::from(has_reads);
            counts.errors += 1;
            refusals.add(code, KeyAccess::Write);
            refusals.tell(&watch, &counts, ms, ms * 1_000_000);
        }
        watch
            .gaps()
            .iter()
            .map(|gap| (gap.affected, gap.symptom))
            .collect()
    }

    #[test]
    fn errors_are_an_outage_only_if_they_are_not_about_the_request() {
        let refused = [(Affected::Writes, Symptom::RefusedWrites)];
        assert_eq!(found(100, b"READONLY", true), refused);
        assert_eq!(found(0, b"NOREPLICAS", false), refused);
        assert_eq!(
            found(100, b"LOADING", false),
            [(Affected::All, Symptom::Errors)]
        );
        assert_eq!(
            found(100, b"ERR", false),
            [(Affected::All, Symptom::Errors)]
        );
        assert_eq!(found(100, b"ERR", true), []);
        assert_eq!(found(0, b"ERR", false), []);
        assert_eq!(found(100, b"OOM", false), []);
    }

    #[test]
    fn a_refusal_is_found_within_a_transaction_but_not_within_a_value() {
        assert_eq!(
            symptom_of(b"+OK\r\n-READONLY no\r\n-EXECABORT\r\n", 3),
            Some(Symptom::RefusedWrites)
        );
        assert_eq!(symptom_of(b"-node_lost\r\n", 1), Some(Symptom::Unreachable));
        assert_eq!(symptom_of(b"$8\r\n-LOADING\r\n", 1), None);
        assert_eq!(symptom_of(b"-WRONGTYPE\r\n", 1), None);
    }
}
