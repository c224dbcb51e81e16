//! Restores the configuration file of an external server.
//!
//! A Sentinel sends CONFIG REWRITE to every server that it reconfigures, and so may any client. The file then has the directives of
//! the run, and a restart would bring them back. A second CONFIG REWRITE corrects that. It also reformats a file, so it is sent only
//! if the command statistics show that there was a first one.

use serde::{Deserialize, Serialize};

use super::admin_connection::{Control, Info};
use super::sentinel::is_master;
use cachebench_loadgen::Access;
use cachebench_model::server_counters::command_figure;

/// What a server has reported about its configuration file at one time.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum ConfigFile {
    /// The server was started without a file.
    Absent,
    /// The server does not report its command statistics.
    #[default]
    Unknown,
    /// The server has rewritten its file `rewrites` times. `resets` changes with CONFIG RESETSTAT, which sets that number to 0.
    Counted { rewrites: u64, resets: u64 },
}

/// Whether the file of a server has directives of the run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Saved {
    No,
    Yes,
    /// The statistics of the server cannot tell.
    Maybe,
}

impl ConfigFile {
    /// Asks the server whose INFO is `info`.
    pub(super) fn of(control: &mut Control, info: &Info) -> Self {
        if info.has_field("config_file") && info.text("config_file").is_empty() {
            return Self::Absent;
        }
        let statistics = control.ask::<String>(&["INFO", "commandstats"]);
        Self::from_statistics(&Info::parse(&statistics.unwrap_or_default()))
    }

    fn from_statistics(statistics: &Info) -> Self {
        let figure = |command: &str, name: &str| {
            command_figure(statistics.text(&format!("cmdstat_{command}")), name).unwrap_or(0)
        };
        let done =
            |command| figure(command, "calls").saturating_sub(figure(command, "failed_calls"));
        // The caller has just sent CONFIG GET or CONFIG SET.
        if done("config|get") + done("config|set") > 0 {
            return Self::Counted {
                rewrites: done("config|rewrite"),
                // The number of calls is 1 after every reset, but their duration differs.
                resets: done("config|resetstat") + figure("config|resetstat", "usec"),
            };
        }
        match (done("config"), done("exec")) {
            (0, _) => Self::Unknown,
            // Before Redis 7, subcommands are not counted. Sentinels send CONFIG REWRITE in a transaction with SLAVEOF.
            (_, transactions) => Self::Counted {
                rewrites: done("slaveof").min(transactions),
                resets: 0,
            },
        }
    }

    /// Whether the server of `control` has rewritten its file since this state. `access` is the target of the run.
    pub(super) fn saved_since(&self, access: &Access, control: &mut Control) -> Saved {
        if *self == Self::Absent {
            return Saved::No;
        }
        let info = control.info().unwrap_or_default();
        let saved = self.compare(&Self::of(control, &info));
        if saved != Saved::Maybe {
            return saved;
        }
        match is_master(control) {
            Ok(false) if access.sentinels().is_some() => Saved::Yes,
            // Without statistics, only a failover is a reason to suspect a rewrite.
            Ok(true) if *self == Self::Unknown => Saved::No,
            Ok(_) | Err(_) => Saved::Maybe,
        }
    }

    /// A restart loses the statistics, but a server that `has_values` of the run after it has read them from its file.
    pub(super) fn saved_before_restart(has_values: bool) -> Saved {
        if has_values { Saved::Yes } else { Saved::No }
    }

    fn compare(&self, later: &Self) -> Saved {
        match (self, later) {
            (Self::Absent, _) | (_, Self::Absent) => Saved::No,
            (Self::Unknown, _) | (_, Self::Unknown) => Saved::Maybe,
            (
                Self::Counted { rewrites, resets },
                Self::Counted {
                    rewrites: now,
                    resets: resets_now,
                },
            ) => match resets != resets_now || now < rewrites {
                true if *now == 0 => Saved::Maybe,
                false if now == rewrites => Saved::No,
                _ => Saved::Yes,
            },
        }
    }
}

/// Rewrites the file of the server at `address` if it has directives of the run. Call this after they have been restored, so that a
/// later rewrite by a Sentinel saves the original values. Returns a message if the owner must act.
pub(super) fn restore(saved: Saved, address: &str, control: &mut Control) -> Option<String> {
    match saved {
        Saved::No => None,
        Saved::Yes => control.ask::<()>(&["CONFIG", "REWRITE"]).err().map(|error| {
            format!(
                "the configuration file of {address} was rewritten with the directives of a run, as in a failover, and could not be \
                 restored: {error}. To keep them from coming back with a restart, send the server CONFIG REWRITE, \
             which replaces the settings in the file with the current ones"
            )
        }),
        Saved::Maybe => Some(format!(
            "the statistics of {address} were reset or are hidden, so they do not show whether its configuration file has got the \
             directives of a run. If a failover or a client has rewritten the file, send the server CONFIG REWRITE, \
             which replaces the settings in the file with the current ones"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_statistics_show_whether_the_file_was_rewritten() {
        let state = |text: &str| {
            let lines = text.split(' ').map(|line| format!("cmdstat_{line}\r\n"));
            ConfigFile::from_statistics(&Info::parse(&lines.collect::<String>()))
        };
        let before = state("config|get:calls=1 config|rewrite:calls=2,failed_calls=0");
        for (later, saved) in [
            ("config|rewrite:calls=2,failed_calls=0", Saved::No),
            ("config|rewrite:calls=3,failed_calls=0", Saved::Yes),
            ("config|rewrite:calls=3,failed_calls=1", Saved::No),
            ("config|resetstat:calls=1,usec=40", Saved::Maybe),
            (
                "config|resetstat:calls=1 config|rewrite:calls=2",
                Saved::Yes,
            ),
        ] {
            let now = state(&format!("config|set:calls=1 {later}"));
            assert_eq!(before.compare(&now), saved, "{later}");
        }
        let redis_6 = state("config:calls=1");
        for (later, saved) in [
            ("config:calls=9 replicaof:calls=1 exec:calls=4", Saved::No),
            ("config:calls=9 slaveof:calls=1 exec:calls=1", Saved::Yes),
            ("get:calls=1", Saved::Maybe),
        ] {
            assert_eq!(redis_6.compare(&state(later)), saved, "{later}");
        }
    }
}
