//! Reads what a server says about the keys that it has lost, so that a run can compare it with its own count.

use super::admin_connection::at_once;
use super::{Control, Info, KeyNumbers, Kind, RunningTarget, TargetError};
use cachebench_loadgen::memcached::STATS;
use cachebench_loadgen::{Access, StopFlag, run_for_keys};
use cachebench_model::server_counters::command_figure;
use cachebench_traffic::phase::encode::Encoder;

/// The counters of all masters together, since their start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Removals {
    pub keys: u64,
    pub evicted: u64,
    pub expired: u64,
    /// Commands that delete some keys, which need not be those of the run.
    pub deletions: u64,
    /// Commands that delete all keys.
    pub flushes: u64,
    /// The id and the uptime in seconds of each process.
    processes: Vec<(Option<String>, u64)>,
}

impl Removals {
    fn of(nodes: &[Info]) -> Self {
        let sum =
            |count: &dyn Fn(&Info) -> u64| nodes.iter().map(count).fold(0, u64::saturating_add);
        let commands = |of_redis: &[&str], of_memcached: &str| {
            sum(&|info| {
                let counts = of_redis.iter().filter_map(|command| calls(info, command));
                counts.fold(
                    info.count(&format!("{STATS}{of_memcached}")),
                    u64::saturating_add,
                )
            })
        };
        let process = |info: &Info| (info.process(), info.count("uptime_in_seconds"));
        Self {
            keys: sum(&Info::keys),
            evicted: sum(&|info| info.count("evicted_keys")),
            expired: sum(&|info| info.count("expired_keys")),
            deletions: commands(
                &["del", "unlink", "getdel", "flushdb", "swapdb"],
                "delete_hits",
            ),
            flushes: commands(&["flushall"], "cmd_flush"),
            processes: nodes.iter().map(process).collect(),
        }
    }

    /// Whether another process answers than `before`.
    pub fn has_restarted(&self, before: &Self) -> bool {
        let mut pairs = self.processes.iter().zip(&before.processes);
        pairs.any(|((id, uptime), (old_id, old_uptime))| match id {
            Some(_) => id != old_id,
            None => uptime < old_uptime,
        })
    }
}

fn calls(info: &Info, command: &str) -> Option<u64> {
    command_figure(info.text(&format!("cmdstat_{command}")), "calls")
}

impl Info {
    /// Returns a text that tells the process of the server from others, and from itself before a restart.
    pub(super) fn process(&self) -> Option<String> {
        let stat = |name: &str| self.text(&format!("{STATS}{name}")).parse::<u64>().ok();
        match self.text("run_id") {
            "" => {
                let started = stat("time")?.checked_sub(stat("uptime")?)?;
                Some(format!("{} since {started}", stat("pid")?))
            }
            id => Some(id.to_owned()),
        }
    }
}

impl RunningTarget {
    /// The result is none if a master does not answer, or hides these figures.
    pub fn removals(&mut self) -> Option<Removals> {
        let is_external = matches!(self.kind, Kind::External(..));
        let read = |control: &mut Control| {
            // Only `all` has the counts of commands, which matter where there are other clients.
            let all = is_external.then(|| control.ask::<String>(&["INFO", "all"]).ok());
            let all = all.flatten().map(|text| Info::parse(&text));
            let all = all.filter(Info::reports_memory);
            all.or_else(|| control.info().ok().filter(Info::reports_memory))
        };
        let of_node = |node: &Access| read(&mut Control::open(node).ok()?);
        let nodes: Vec<Info> = match self.access.cluster {
            None => vec![read(&mut self.control)?],
            Some(_) => at_once(&self.access.nodes(), of_node)
                .into_iter()
                .collect::<Option<_>>()?,
        };
        let masters = nodes
            .into_iter()
            .filter(|info| info.text("role") != "slave");
        Some(Removals::of(&masters.collect::<Vec<_>>()))
    }

    /// Returns how many of `keys` the server does not have.
    pub fn count_missing(
        &self,
        keys: &KeyNumbers,
        interrupt: &StopFlag,
    ) -> Result<u64, TargetError> {
        let lookup = self.lookup(interrupt);
        let (encoder, limit) = (
            Encoder::without_values(&self.keys, &lookup),
            self.limits.reply,
        );
        let found = run_for_keys(&self.access, &encoder, keys.iter(), limit, interrupt)?;
        Ok(found.iter().filter(|is_there| !**is_there).count() as u64)
    }
}
