//! The CPU time of a target between two moments.

use std::collections::BTreeMap;

use super::admin_connection::Control;
use super::{Kind, RunningTarget};
use cachebench_loadgen::AccessWireExt as _;
use cachebench_model::server_counters::command_figure;

/// The CPU time in seconds that a server, or each node of a cluster, has used since its start.
#[derive(Debug, Clone, Default)]
pub struct CpuTimes(BTreeMap<String, f64>);

impl CpuTimes {
    pub(super) fn total_s(&self) -> Option<f64> {
        self.0.values().copied().reduce(|sum, one| sum + one)
    }

    /// The CPU time of all nodes since `before`. It is unknown if a node has ended, joined or restarted meanwhile.
    pub fn since_s(&self, before: &Self) -> Option<f64> {
        let has_grown = |(now, before): (&f64, &f64)| now >= before;
        let is_known = self.0.keys().eq(before.0.keys())
            && self.0.values().zip(before.0.values()).all(has_grown);
        Some(self.total_s()? - before.total_s()?).filter(|_| is_known)
    }
}

#[easy_ext::ext(CpuTimesExt)]
pub impl RunningTarget {
    /// Returns the calls and the microseconds of each command since the start of the servers, with subcommands under their commands.
    fn command_times(&mut self) -> BTreeMap<String, (u64, u64)> {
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
    fn cpu_times(&mut self) -> CpuTimes {
        let single = match &self.kind {
            Kind::Embedded(server) => server.cpu_s(),
            Kind::Spawned(server) if server.processes().is_some() => server.cpu_s(),
            Kind::Spawned(_) => self.control.cpu_s(),
            Kind::External(..) if self.access.cluster.is_none() => self.control.cpu_s(),
            Kind::External(..) => {
                let nodes = self.access.nodes().into_iter().filter_map(|node| {
                    let seconds = Control::open(&node).ok()?.cpu_s()?;
                    Some((node.peer.to_string(), seconds))
                });
                return CpuTimes(nodes.collect());
            }
            Kind::Cluster(nodes) => return CpuTimes(nodes.cpu_s_by_node()),
        };
        CpuTimes(
            single
                .map(|seconds| (String::new(), seconds))
                .into_iter()
                .collect(),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_of_a_cluster_is_unknown_after_a_node_has_ended_or_restarted() {
        let times = |nodes: &[(&str, f64)]| {
            CpuTimes(
                nodes
                    .iter()
                    .map(|(node, time)| ((*node).to_owned(), *time))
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
