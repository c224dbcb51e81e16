//! Tells whether the command behind a stall came from the load or from another client. Addresses cannot tell, because proxies and NAT
//! change them.

use std::collections::BTreeMap;

use cachebench_model::plan::Plan;
use cachebench_model::recording::stalls::Sender;
use cachebench_targets::slowlog::SlowCommand;

/// Scripts can send any command.
const SCRIPTS: [&str; 6] = [
    "eval",
    "evalsha",
    "eval_ro",
    "evalsha_ro",
    "fcall",
    "fcall_ro",
];

pub(super) struct OwnCommands {
    /// The commands of the load in lower case, and whether each of their calls has the key prefix of the run.
    has_prefix: BTreeMap<String, bool>,
    /// Whether the load may send other commands too.
    is_open: bool,
    /// Whether others know the address of the server.
    is_shared: bool,
}

/// Returns `client` for `client|pause`.
pub(super) fn first_word(name: &str) -> &str {
    name.split('|').next().unwrap_or(name)
}

impl OwnCommands {
    pub(super) fn of(plan: &Plan) -> Self {
        let is_prefixed = plan.target.is_external() && plan.existing_keys.is_none();
        let mut has_prefix = BTreeMap::new();
        for operation in plan.operations() {
            let has_keys = operation.key_indices().is_some_and(|keys| !keys.is_empty());
            *has_prefix
                .entry(operation.command().to_ascii_lowercase())
                .or_insert(true) &= is_prefixed && has_keys;
        }
        Self {
            is_open: plan.has_trace(),
            is_shared: plan.target.is_external(),
            has_prefix,
        }
    }

    pub(super) fn may_send(&self, name: &str) -> bool {
        self.is_open || self.has_prefix.contains_key(first_word(name))
    }

    /// `logged` is the slowest call that SLOWLOG has.
    pub(super) fn sender_of_slow(
        &self,
        name: &str,
        logged: Option<&SlowCommand>,
    ) -> Option<Sender> {
        let has_prefix = self.has_prefix.get(first_word(name));
        match logged {
            Some(logged) if logged.has_own_key => Some(Sender::Load),
            // The sampler sends it too.
            _ if name == "info" => None,
            _ if !self.may_send(name) => Some(Sender::Other),
            _ if !self.is_shared => Some(Sender::Load),
            Some(_) if has_prefix == Some(&true) => Some(Sender::Other),
            _ => None,
        }
    }

    /// The server has got `factor` times as many of a command as usual, and the load `own_factor` times as many replies.
    pub(super) fn sender_of_flood(
        &self,
        name: &str,
        factor: f64,
        own_factor: Option<f64>,
    ) -> Option<Sender> {
        let has_scripts = SCRIPTS
            .iter()
            .any(|script| self.has_prefix.contains_key(*script));
        if !self.may_send(name) && !has_scripts {
            return Some(Sender::Other);
        }
        let own_factor = own_factor?;
        if own_factor >= 0.75 * factor {
            Some(Sender::Load)
        } else {
            // A script or a log may change its mix of commands by itself.
            (own_factor <= 0.5 * factor && !has_scripts && !self.is_open).then_some(Sender::Other)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn own() -> OwnCommands {
        let text =
            "target: redis://localhost\nkeys: 9\nphases: [ mix: { operations: get, for: 1s } ]";
        OwnCommands::of(cachebench_workload::parse(text).unwrap().first())
    }

    #[test]
    fn only_its_key_tells_who_has_sent_a_command_that_the_load_sends_too() {
        let logged = |has_own_key| SlowCommand {
            has_own_key,
            ..SlowCommand::default()
        };
        let own = own();
        assert_eq!(own.sender_of_slow("keys", None), Some(Sender::Other));
        assert_eq!(own.sender_of_slow("get", None), None);
        assert_eq!(
            own.sender_of_slow("get", Some(&logged(true))),
            Some(Sender::Load)
        );
        assert_eq!(
            own.sender_of_slow("get", Some(&logged(false))),
            Some(Sender::Other)
        );
    }

    #[test]
    fn a_flood_is_the_loads_own_if_its_replies_have_risen_as_much() {
        let senders = [Some(9.0), Some(1.0), None]
            .map(|own_factor| own().sender_of_flood("get", 10.0, own_factor));
        assert_eq!(senders, [Some(Sender::Load), Some(Sender::Other), None]);
    }
}
