//! The counters in a server's INFO that show what it has spent its time on.
//!
//! They are read several times per second during the load, so this takes one pass over the text and builds no map of all fields.

use std::collections::BTreeMap;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Counter {
    /// Of the main thread, or else of the process. All times are in seconds.
    CpuTime,
    ExpiryTime,
    EvictedKeys,
    /// The time above `maxmemory`.
    EvictionTime,
    Forks,
    /// INFO has only the time of the last fork, so this is in a growth only.
    ForkTime,
    Snapshots,
    AofRewrites,
    /// Redis 7.0 does not have it.
    AofTime,
    AofBytes,
    AofDelays,
    Connections,
    /// The allocations that active defragmentation has looked at. Its timer in INFO also runs between its slices.
    DefragSteps,
    /// With the name of a command, such as `client|pause`.
    Calls(String),
    CommandTime(String),
}

/// The counters of a server at one moment.
#[derive(Debug, Clone, Default)]
pub struct ServerCounters {
    values: BTreeMap<Counter, f64>,
    run_id: String,
    last_fork_s: f64,
    /// The clock of the server, in seconds since 1970.
    pub time_s: Option<f64>,
}

/// Returns a figure such as `calls` from the value of a field `cmdstat_COMMAND`.
pub fn command_figure(value: &str, name: &str) -> Option<u64> {
    let mut figures = value.split(',');
    figures.find_map(|figure| figure.strip_prefix(name)?.strip_prefix('=')?.parse().ok())
}

/// Returns the counter to which an INFO field adds, and the factor for its unit.
fn counter_of(field: &str) -> Option<(Counter, f64)> {
    Some(match field {
        "used_cpu_sys_main_thread" | "used_cpu_user_main_thread" => (Counter::CpuTime, 1.0),
        "expire_cycle_cpu_milliseconds" => (Counter::ExpiryTime, 1e-3),
        "evicted_keys" => (Counter::EvictedKeys, 1.0),
        "total_eviction_exceeded_time" => (Counter::EvictionTime, 1e-3),
        "total_forks" => (Counter::Forks, 1.0),
        "rdb_saves" | "sync_full" => (Counter::Snapshots, 1.0),
        "aof_rewrites" => (Counter::AofRewrites, 1.0),
        "eventloop_duration_aof_sum" => (Counter::AofTime, 1e-6),
        "aof_current_size" => (Counter::AofBytes, 1.0),
        "aof_delayed_fsync" => (Counter::AofDelays, 1.0),
        "total_connections_received" => (Counter::Connections, 1.0),
        "active_defrag_hits" | "active_defrag_misses" => (Counter::DefragSteps, 1.0),
        _ => return None,
    })
}

impl ServerCounters {
    pub fn parse(info: &str) -> Self {
        let mut counters = Self::default();
        let mut process_cpu_s = 0.0;
        for (field, value) in info.lines().filter_map(|line| line.split_once(':')) {
            let number = || value.trim().parse::<f64>().ok().filter(|n| n.is_finite());
            if let Some(command) = field.strip_prefix("cmdstat_") {
                let figure = |name| command_figure(value, name).unwrap_or(0) as f64;
                counters.add(Counter::Calls(command.to_owned()), figure("calls"));
                counters.add(
                    Counter::CommandTime(command.to_owned()),
                    figure("usec") / 1e6,
                );
            } else if let Some((counter, factor)) = counter_of(field) {
                counters.add(counter, number().unwrap_or(0.0) * factor);
            }
            match field {
                "used_cpu_sys" | "used_cpu_user" => process_cpu_s += number().unwrap_or(0.0),
                "latest_fork_usec" => counters.last_fork_s = number().unwrap_or(0.0) / 1e6,
                "server_time_usec" => counters.time_s = number().map(|us| us / 1e6),
                "run_id" => value.clone_into(&mut counters.run_id),
                _ => {}
            }
        }
        let values = &mut counters.values;
        values.entry(Counter::CpuTime).or_insert(process_cpu_s);
        // Some hosted services always show 0.
        if values.get(&Counter::CpuTime) == Some(&0.0) {
            values.remove(&Counter::CpuTime);
        }
        // The timer also runs while the AOF is off.
        if !values.contains_key(&Counter::AofBytes) {
            values.remove(&Counter::AofTime);
        }
        counters
    }

    fn add(&mut self, counter: Counter, value: f64) {
        *self.values.entry(counter).or_default() += value;
    }

    pub fn has(&self, counter: &Counter) -> bool {
        self.values.contains_key(counter)
    }

    /// Whether the server has `INFO commandstats`.
    pub fn has_commands(&self) -> bool {
        let mut counters = self.values.keys();
        counters.any(|counter| matches!(counter, Counter::Calls(_)))
    }

    /// Returns the counters that have grown since `before`; `None` after a restart, a failover or CONFIG RESETSTAT.
    pub fn growth_since(&self, before: &Self) -> Option<Vec<(Counter, f64)>> {
        let mut growth = Vec::new();
        for (counter, now) in &self.values {
            let earlier = before.values.get(counter);
            let more = now - earlier.copied().unwrap_or(0.0);
            match counter {
                Counter::Calls(_) if more < 0.0 => return None,
                // These appear with their whole history when the AOF is turned on.
                Counter::AofBytes | Counter::AofTime if earlier.is_none() => continue,
                Counter::Forks if more > 0.0 => growth.push((Counter::ForkTime, self.last_fork_s)),
                _ => {}
            }
            if more > 0.0 {
                growth.push((counter.clone(), more));
            }
        }
        (self.run_id == before.run_id).then_some(growth)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counters(run_id: &str, forks: u32, gets: u32) -> ServerCounters {
        ServerCounters::parse(&format!(
            "# Server\r\nrun_id:{run_id}\r\nserver_time_usec:5000000\r\ntotal_forks:{forks}\r\nlatest_fork_usec:250000\r\n\
             eventloop_duration_aof_sum:{gets}\r\nused_cpu_sys:0.000000\r\nused_cpu_user:0.000000\r\n\
             cmdstat_get:calls={gets},usec={gets}000000,usec_per_call=1.00,failed_calls=0\r\n"
        ))
    }

    #[test]
    fn only_what_has_grown_is_listed() {
        let before = counters("a", 1, 10);
        let get = || "get".to_owned();
        assert_eq!(
            counters("a", 2, 13).growth_since(&before).unwrap(),
            [
                (Counter::ForkTime, 0.25),
                (Counter::Forks, 1.0),
                (Counter::Calls(get()), 3.0),
                (Counter::CommandTime(get()), 3.0)
            ]
        );
        assert_eq!(before.time_s, Some(5.0));
        assert!(before.has_commands() && !before.has(&Counter::CpuTime));
    }

    #[test]
    fn nothing_is_known_across_a_reset_or_a_restart() {
        let before = counters("a", 1, 10);
        assert_eq!(counters("a", 1, 2).growth_since(&before), None);
        assert_eq!(counters("b", 1, 20).growth_since(&before), None);
    }
}
