//! The CPU quota of a container or service (Documentation/scheduler/sched-bwc.rst and admin-guide/cgroup-v2.rst of Linux).

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// A limit on the CPU time of a control group. When its threads have used that up, they all stop until the next period of usually 100 ms.
#[derive(Debug, Clone, PartialEq)]
pub struct CpuQuota {
    pub cores: f64,
    group: PathBuf,
}

impl CpuQuota {
    /// Returns the lowest quota of the control groups of this process. Other systems than Linux have none.
    pub fn of_process() -> Option<Self> {
        let own_groups = fs::read_to_string("/proc/self/cgroup").ok()?;
        Self::lowest(Path::new("/sys/fs/cgroup"), &own_groups)
    }

    /// Returns the quota of a server that says it is `process`, listens on `port` and has this uptime, if it runs on this machine. One
    /// that this process has too is left out, because it stops the load as well.
    pub fn of_server(process: u32, port: u16, uptime_s: u64) -> Option<Self> {
        let process = super::os::find_server(process, port, uptime_s)?;
        let groups = fs::read_to_string(format!("/proc/{process}/cgroup")).ok()?;
        let quota = Self::lowest(Path::new("/sys/fs/cgroup"), &groups)?;
        let is_shared = Self::of_process().is_some_and(|own| own == quota);
        (!is_shared).then_some(quota)
    }

    fn lowest(root: &Path, own_groups: &str) -> Option<Self> {
        let hierarchies = own_groups.lines().filter_map(|line| {
            let (controllers, group) = line.split_once(':')?.1.split_once(":/")?;
            let is_cpu = controllers.split(',').any(|name| name == "cpu");
            (is_cpu || controllers.is_empty()).then(|| (root.join(controllers), Path::new(group)))
        });
        // In a container, the group of the process is often mounted as the root.
        let groups = hierarchies
            .flat_map(|(mount, group)| group.ancestors().map(move |group| mount.join(group)));
        groups
            .filter_map(Self::of_group)
            .min_by(|a, b| a.cores.total_cmp(&b.cores))
    }

    fn of_group(group: PathBuf) -> Option<Self> {
        let read = |name| fs::read_to_string(group.join(name)).ok();
        let text = read("cpu.max")
            .or_else(|| Some(read("cpu.cfs_quota_us")? + " " + &read("cpu.cfs_period_us")?))?;
        // Without a limit, the quota is `max` or -1.
        let mut numbers = text.split_whitespace().map(str::parse::<u64>);
        let quota_us = numbers.next()?.ok()?;
        let period_us = numbers.next()?.ok()?;
        Some(Self {
            cores: quota_us as f64 / period_us.max(1) as f64,
            group,
        })
    }

    /// Returns for how long the quota has stopped the group so far, summed over all cores.
    pub fn throttled(&self) -> Option<Duration> {
        let text = fs::read_to_string(self.group.join("cpu.stat")).ok()?;
        text.lines().find_map(|line| match line.split_once(' ')? {
            ("throttled_usec", time) => Some(Duration::from_micros(time.parse().ok()?)),
            ("throttled_time", time) => Some(Duration::from_nanos(time.parse().ok()?)),
            _ => None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(files: &[(&str, &str)], own_groups: &str) -> Option<(f64, Option<Duration>)> {
        let root = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        CpuQuota::lowest(root.path(), own_groups).map(|quota| (quota.cores, quota.throttled()))
    }

    #[test]
    fn the_lowest_quota_of_a_group_and_its_parents_counts() {
        let files = [
            ("pod/app/cpu.max", "max 100000\n"),
            ("pod/cpu.max", "25000 100000\n"),
            ("pod/cpu.stat", "nr_throttled 2\nthrottled_usec 1500\n"),
            ("cpu.max", "400000 100000\n"),
        ];
        let throttled = Some(Duration::from_micros(1500));
        assert_eq!(found(&files, "0::/pod/app\n"), Some((0.25, throttled)));
        assert_eq!(found(&files[..1], "0::/pod/app\n"), None);
    }

    #[test]
    fn the_first_version_of_control_groups_is_read_too() {
        let own_groups = "3:cpuset:/\n2:cpu,cpuacct:/docker/0a1b\n";
        let mut files = [
            ("cpu,cpuacct/cpu.cfs_quota_us", "150000\n"),
            ("cpu,cpuacct/cpu.cfs_period_us", "100000\n"),
            ("cpu,cpuacct/cpu.stat", "throttled_time 7\n"),
        ];
        let throttled = Some(Duration::from_nanos(7));
        assert_eq!(found(&files, own_groups), Some((1.5, throttled)));
        files[0].1 = "-1\n";
        assert_eq!(found(&files, own_groups), None);
    }
}
