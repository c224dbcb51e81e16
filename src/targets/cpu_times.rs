//! The CPU time of a target between two moments, and how much of it the busiest thread has used.

use std::collections::BTreeMap;

use super::admin_connection::{Control, Info, at_once};
use super::{Kind, RunningTarget};
use cachebench_loadgen::memcached::STATS;
use cachebench_model::server_counters::command_figure;
use cachebench_support::system::CpuQuota;

/// A process with one busy thread shows a little more than one core, because of its background threads.
const ONE_CORE_MAX: f64 = 1.1;

/// The CPU time in seconds that a server, or each node of a cluster, has used since its start.
#[derive(Debug, Clone, Default)]
pub struct CpuTimes(BTreeMap<String, NodeTimes>);

#[derive(Debug, Clone, Copy)]
struct NodeTimes {
    process_s: f64,
    /// Of the thread that executes the commands; `None` if the node does not tell.
    main_s: Option<f64>,
    /// Whether that time includes waiting. Valkey 8.0 to 9.0 polls its I/O threads, and does not tell for how long.
    polls: bool,
}

impl NodeTimes {
    fn of_process(process_s: f64) -> Self {
        Self {
            process_s,
            main_s: None,
            polls: false,
        }
    }

    fn asked(control: &mut Control, section: &str) -> Option<Self> {
        Self::reported(&Info::parse(
            &control.ask::<String>(&["INFO", section]).ok()?,
        ))
    }

    fn reported(info: &Info) -> Option<Self> {
        let process_s = info.cpu_s()?;
        let number = |name: &str| info.text(name).parse::<f64>().ok();
        let main_s = if let Some(workers) = number(&format!("{STATS}threads")) {
            // memcached has no main thread, and spreads its connections evenly.
            Some(process_s / workers.max(1.0))
        } else if info.has_field("used_active_time_io_thread_1") {
            // With I/O threads, the main thread of Valkey polls them while it has nothing to do.
            number("used_active_time_main_thread")
        } else {
            let parts = number("used_cpu_sys_main_thread").zip(number("used_cpu_user_main_thread"));
            parts.map(|(system_s, user_s)| system_s + user_s)
        };
        let polls = info.has_field("io_threaded_poll_processed")
            && info.count("io_threaded_reads_processed") > 0
            && !info.has_field("used_active_time_io_thread_1");
        Some(Self {
            process_s,
            main_s,
            polls,
        })
    }
}

impl CpuTimes {
    pub(super) fn total_s(&self) -> Option<f64> {
        self.0
            .values()
            .map(|node| node.process_s)
            .reduce(|sum, one| sum + one)
    }

    /// The CPU time of all nodes since `before`. It is unknown if a node has ended, joined or restarted meanwhile.
    pub fn since_s(&self, before: &Self) -> Option<f64> {
        let has_grown = |(now, before): (&NodeTimes, &NodeTimes)| now.process_s >= before.process_s;
        let is_known = self.0.keys().eq(before.0.keys())
            && self.0.values().zip(before.0.values()).all(has_grown);
        is_known.then_some(self.total_s()? - before.total_s()?)
    }

    /// The share of `elapsed_s` since `before` in which the busiest main thread has worked. A node that does not tell the time of
    /// that thread counts as a whole, unless it has clearly used several cores. The share is unknown if a node polls.
    pub fn busy_share(&self, before: &Self, elapsed_s: f64) -> Option<f64> {
        self.since_s(before)?;
        let mut nodes = self.0.values().zip(before.0.values());
        nodes.try_fold(0.0, |busiest: f64, (now, before)| {
            let share = match now.main_s.zip(before.main_s) {
                _ if now.polls => return None,
                Some((now_s, before_s)) => (now_s - before_s) / elapsed_s,
                None => Some((now.process_s - before.process_s) / elapsed_s)
                    .filter(|cores| *cores <= ONE_CORE_MAX)?,
            };
            Some(busiest.max(share).min(1.0))
        })
    }
}

impl RunningTarget {
    /// Returns the calls and the microseconds of each command since the start of the servers, with subcommands under their commands.
    pub fn command_times(&mut self) -> BTreeMap<String, (u64, u64)> {
        let ask = |control: &mut Control| control.ask::<String>(&["INFO", "commandstats"]).ok();
        let texts: Vec<String> = match self.access.cluster {
            _ if self.access.wire().is_memcached() => Vec::new(),
            None => ask(&mut self.control).into_iter().collect(),
            Some(_) => self
                .access
                .nodes()
                .iter()
                .filter_map(|node| ask(&mut Control::open(node).ok()?))
                .collect(),
        };
        let mut times = BTreeMap::<String, (u64, u64)>::new();
        let lines = texts.iter().flat_map(|text| text.lines());
        for (name, figures) in
            lines.filter_map(|line| line.strip_prefix("cmdstat_")?.split_once(':'))
        {
            let command = name.split('|').next().unwrap_or(name).to_ascii_lowercase();
            let (calls, microseconds) = times.entry(command).or_default();
            *calls += command_figure(figures, "calls").unwrap_or(0);
            *microseconds += command_figure(figures, "usec").unwrap_or(0);
        }
        times
    }

    /// Reads the CPU times from the operating system or, for an external server, from `INFO cpu`.
    pub fn cpu_times(&mut self) -> CpuTimes {
        self.cpu_times_from("cpu")
    }

    /// `section` is that of INFO.
    fn cpu_times_from(&mut self, section: &str) -> CpuTimes {
        let reported = |control: &mut Control| NodeTimes::asked(control, section);
        let single = match &self.kind {
            Kind::Embedded(server) => server.cpu_s().map(NodeTimes::of_process),
            Kind::Spawned(server) if server.processes().is_some() => {
                server.cpu_s().map(NodeTimes::of_process)
            }
            Kind::Spawned(_) => reported(&mut self.control),
            Kind::External(..) if self.access.cluster.is_none() => reported(&mut self.control),
            Kind::External(..) => {
                let nodes = at_once(&self.access.nodes(), |node| {
                    let times = reported(&mut Control::open(node).ok()?)?;
                    Some((node.peer.to_string(), times))
                });
                return CpuTimes(nodes.into_iter().flatten().collect());
            }
            Kind::Cluster(nodes) => {
                let nodes = nodes.cpu_s_by_node().into_iter();
                return CpuTimes(
                    nodes
                        .map(|(node, seconds)| (node, NodeTimes::of_process(seconds)))
                        .collect(),
                );
            }
        };
        CpuTimes(
            single
                .map(|times| (String::new(), times))
                .into_iter()
                .collect(),
        )
    }

    /// Like [`Self::cpu_times`], but a spawned server is also asked for the time of its main thread.
    pub fn cpu_times_by_thread(&mut self) -> CpuTimes {
        // Only the statistics tell whether I/O threads are at work, and Redis 6 accepts only one section.
        let mut times = self.cpu_times_from("default");
        if let (Kind::Spawned(_), Some(node)) = (&self.kind, times.0.values_mut().next())
            && node.main_s.is_none()
            && let Some(reported) = NodeTimes::asked(&mut self.control, "default")
        {
            *node = NodeTimes {
                process_s: node.process_s,
                ..reported
            };
        }
        times
    }

    /// Looks for the CPU quotas of those nodes that run on this machine.
    pub fn find_quotas(&mut self) {
        let quota = |info: &Info| {
            let number = |names: [&str; 2]| {
                names
                    .into_iter()
                    .find_map(|name| info.text(name).parse::<u32>().ok())
            };
            let process = number(["process_id", "memcached_pid"])?;
            let port = number(["tcp_port", "memcached_settings_tcpport"])?;
            let uptime_s = number(["uptime_in_seconds", "memcached_uptime"])?;
            CpuQuota::of_server(process, port.try_into().ok()?, uptime_s.into())
        };
        self.quotas = self.info_by_node().iter().filter_map(quota).collect();
    }

    /// Those that [`Self::find_quotas`] has found.
    pub fn quotas(&self) -> &[CpuQuota] {
        &self.quotas
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The busy share in ten seconds, for nodes whose counters have grown from 1 to these values.
    fn busy_share(nodes: &[&[(&str, u32)]]) -> Option<f64> {
        let times = |is_after: bool| {
            let node = |(number, fields): (usize, &&[(&str, u32)])| {
                let lines = fields.iter().map(|(name, after)| {
                    let is_fixed = name.ends_with("threads");
                    format!("{name}:{}\n", if is_after || is_fixed { *after } else { 1 })
                });
                let text = format!(
                    "used_cpu_sys:0\nused_cpu_sys_main_thread:0\n{}",
                    lines.collect::<String>()
                );
                (
                    number.to_string(),
                    NodeTimes::reported(&Info::parse(&text)).unwrap(),
                )
            };
            CpuTimes(nodes.iter().enumerate().map(node).collect())
        };
        times(true).busy_share(&times(false), 10.0)
    }

    #[test]
    fn the_busiest_main_thread_counts_without_its_io_threads() {
        let threaded = [("used_cpu_user", 31), ("used_cpu_user_main_thread", 6)];
        let busy = [("used_cpu_user", 10), ("used_cpu_user_main_thread", 10)];
        assert_eq!(busy_share(&[&threaded]), Some(0.5));
        assert_eq!(busy_share(&[&threaded, &busy]), Some(0.9));
        assert_eq!(busy_share(&[&threaded[..1]]), None);
        let polling = [
            ("used_active_time_main_thread", 3),
            ("used_active_time_io_thread_1", 3),
        ];
        let valkey = [
            ("io_threaded_poll_processed", 1),
            ("io_threaded_reads_processed", 9),
        ];
        assert_eq!(busy_share(&[&[busy, valkey, polling].concat()]), Some(0.2));
        assert_eq!(busy_share(&[&[busy, valkey].concat()]), None);
        // Redis waits for its I/O threads only while they work.
        assert_eq!(
            busy_share(&[&[&busy[..], &valkey[1..]].concat()]),
            Some(0.9)
        );
        assert_eq!(
            busy_share(&[&[("used_cpu_user", 31), ("memcached_threads", 4)]]),
            Some(0.75)
        );
    }

    #[test]
    fn the_time_of_a_cluster_is_unknown_after_a_node_has_ended_or_restarted() {
        let times = |nodes: &[(&str, f64)]| {
            CpuTimes(
                nodes
                    .iter()
                    .map(|(node, time)| ((*node).to_owned(), NodeTimes::of_process(*time)))
                    .collect(),
            )
        };
        let before = times(&[("a", 1.0), ("b", 2.0)]);
        assert_eq!(times(&[("a", 1.5), ("b", 4.0)]).since_s(&before), Some(2.5));
        assert_eq!(times(&[("a", 9.0)]).since_s(&before), None);
        assert_eq!(times(&[("a", 9.0), ("b", 0.1)]).since_s(&before), None);
        assert_eq!(times(&[]).since_s(&times(&[])), None);
    }
}
