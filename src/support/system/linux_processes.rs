//! What /proc tells about other processes (proc_pid(5)).

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufRead as _};
use std::path::PathBuf;
use std::time::Duration;

use rustix::process::{
    Pid, Resource, Rlimit, Signal, getpid, getrlimit, set_child_subreaper,
    set_parent_process_death_signal, setrlimit,
};
use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

use super::{listening_port, scheduler_time, size};
use crate::system::ProcessTree;

/// The flag of a process that was forked, and has not started another program since.
const PF_FORKNOEXEC: u64 = 0x40;

/// The fields of `stat` after the name of the program.
struct Stat(Vec<u64>);

impl Stat {
    const PARENT: usize = 4;
    const GROUP: usize = 5;
    const FLAGS: usize = 9;
    const THREADS: usize = 20;
    const START_TICKS: usize = 22;
    const CHILDREN_TICKS: [usize; 2] = [16, 17];

    /// `None` if the process has ended.
    fn of(process: u32) -> Option<Self> {
        Self::parse(&fs::read_to_string(format!("/proc/{process}/stat")).ok()?)
    }

    fn parse(text: &str) -> Option<Self> {
        let (_, fields) = text.rsplit_once(") ")?;
        let numbers = fields.split(' ').map(|field| field.parse().unwrap_or(0));
        let stat = Self(numbers.collect());
        // The state is that of the main thread. The process keeps its ports until its other threads have ended too.
        (!fields.starts_with(['Z', 'X']) || stat.field(Self::THREADS) > 1).then_some(stat)
    }

    /// Counts the fields as the manual does.
    fn field(&self, number: usize) -> u64 {
        self.0.get(number - 3).copied().unwrap_or(0)
    }
}

/// Whether a signal or a debugger has stopped the process.
pub(in crate::system) fn is_suspended(process: u32) -> bool {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    stat.rsplit_once(") ")
        .is_some_and(|(_, fields)| fields.starts_with(['T', 't']))
}

fn threads(process: u32) -> impl Iterator<Item = PathBuf> {
    let entries = fs::read_dir(format!("/proc/{process}/task")).into_iter();
    entries.flatten().flatten().map(|thread| thread.path())
}

/// Runs in a new child before its program. It gets `signal` when the thread that started it ends, and adopts the orphans among its
/// descendants, so that they stay in its tree.
pub(in crate::system) fn prepare_child(signal: Signal, mark: u64) -> io::Result<()> {
    let marked = Rlimit {
        current: Some(mark),
        ..getrlimit(Resource::Locks)
    };
    // If the system refuses these, the process group still reaches all but daemons.
    let _ = setrlimit(Resource::Locks, marked);
    let _ = set_child_subreaper(Some(getpid()));
    Ok(set_parent_process_death_signal(Some(signal))?)
}

pub(in crate::system) fn members(tree: ProcessTree) -> Vec<u32> {
    let own = u64::from(std::process::id());
    let lists_children = fs::exists("/proc/thread-self/children").unwrap_or(false);
    let descendants = with_descendants(vec![tree.child]);
    // When a process exits, the kernel reparents its children. So `descendants` can be trusted only if the child is still running now.
    let is_running = Stat::of(tree.child).is_some_and(|stat| stat.field(Stat::PARENT) == own);
    if is_running && lists_children {
        descendants
    } else {
        with_descendants(search(tree))
    }
}

fn with_descendants(mut members: Vec<u32>) -> Vec<u32> {
    let mut visited = 0;
    while let Some(parent) = members.get(visited).copied() {
        let lists =
            threads(parent).filter_map(|thread| fs::read_to_string(thread.join("children")).ok());
        let lists: String = lists.collect();
        for child in lists
            .split_whitespace()
            .filter_map(|word| word.parse().ok())
        {
            if !members.contains(&child) && Stat::of(child).is_some() {
                members.push(child);
            }
        }
        visited += 1;
    }
    members
}

/// Looks at all processes of the machine for those in the group of `tree`, or with its mark.
fn search(tree: ProcessTree) -> Vec<u32> {
    let group = u64::from(tree.watchdog.unwrap_or(tree.child));
    let mark = tree.mark.to_string();
    let has_mark = |process: u32| {
        let limits = fs::read_to_string(format!("/proc/{process}/limits")).unwrap_or_default();
        let mut lines = limits
            .lines()
            .filter_map(|line| line.strip_prefix("Max file locks"));
        lines.any(|values| values.split_whitespace().next() == Some(&mark))
    };
    let is_member = |process: &u32| {
        Some(*process) != tree.watchdog
            && Stat::of(*process)
                .is_some_and(|stat| stat.field(Stat::GROUP) == group || has_mark(*process))
    };
    // To daemonize, a process forks and exits, up to twice. If it does so after /proc was listed, only a later listing shows the fork.
    let listings = (0..3).flat_map(|_| processes());
    let mut seen = BTreeSet::new();
    let unseen = listings.filter(|process| seen.insert(*process));
    unseen.filter(is_member).collect()
}

fn processes() -> impl Iterator<Item = u32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

pub(in crate::system) fn resident_bytes(process: u32) -> Option<u64> {
    size(
        &fs::read_to_string(format!("/proc/{process}/status")).ok()?,
        "VmRSS",
    )
}

/// Returns the memory that a fork does not share; `None` if the process is no fork, or its parent has ended, as that of a daemon has.
pub(in crate::system) fn private_bytes_of_fork(process: u32) -> Option<u64> {
    let stat = Stat::of(process).filter(|stat| stat.field(Stat::FLAGS) & PF_FORKNOEXEC != 0)?;
    let program = |process: u64| fs::read_link(format!("/proc/{process}/exe")).ok();
    (program(stat.field(Stat::PARENT))? == program(process.into())?).then_some(())?;
    let text = fs::read_to_string(format!("/proc/{process}/smaps_rollup")).ok()?;
    size(&text, "Private_Dirty")
}

/// Unlike the files of its threads, the clock of a process includes threads that have ended (clock_getcpuclockid(3)).
pub(in crate::system) fn process_cpu_time(process: u32) -> Option<Duration> {
    let mut clock = 0;
    let mut time = std::mem::MaybeUninit::<libc::timespec>::uninit();
    // SAFETY: each call writes only to its last argument and keeps no pointer. `time` is read only after it was written.
    let time = unsafe {
        if libc::clock_getcpuclockid(process.cast_signed(), &raw mut clock) != 0
            || libc::clock_gettime(clock, time.as_mut_ptr()) != 0
        {
            return None;
        }
        time.assume_init()
    };
    Some(Duration::new(
        time.tv_sec.try_into().ok()?,
        time.tv_nsec.try_into().ok()?,
    ))
}

/// Finds the process of a server that calls itself `own_id`, and listens on `port` in its network namespace. In a container, that is
/// not its id on the host (pid_namespaces(7)). Each container can have the same id and port, so the age of the process must fit the
/// server's uptime too. Unlike the open files of a process, all this is visible to other users.
pub(in crate::system) fn find_server(own_id: u32, port: u16, uptime_s: u64) -> Option<u32> {
    /// An uptime is rounded, and the script of a container may run for a while before it becomes the server.
    const OLDER_S: std::ops::Range<f64> = -3.0..60.0;
    let booted_s = rustix::time::clock_gettime(rustix::time::ClockId::Boottime).tv_sec as f64;
    let misfit = |process: u32| {
        let status = fs::read_to_string(format!("/proc/{process}/status")).ok()?;
        let ids = status.lines().find_map(|line| line.strip_prefix("NSpid:"));
        let id = ids.and_then(|ids| ids.split_whitespace().last()?.parse().ok());
        (id.unwrap_or(process) == own_id).then_some(())?;
        listening_socket(&format!("/proc/{process}/net"), port)?;
        let started_s =
            Stat::of(process)?.field(Stat::START_TICKS) / rustix::param::clock_ticks_per_second();
        let older_s = booted_s - started_s as f64 - uptime_s as f64;
        OLDER_S
            .contains(&older_s)
            .then_some((older_s.abs() as u64, process))
    };
    Some(processes().filter_map(misfit).min()?.1)
}

/// Returns the name that the socket on a TCP `port` has among the open files of a process.
fn listening_socket(network: &str, port: u16) -> Option<PathBuf> {
    let tables = [format!("{network}/tcp"), format!("{network}/tcp6")]
        .into_iter()
        .filter_map(|path| File::open(path).ok());
    let mut lines =
        tables.flat_map(|table| io::BufReader::new(table).lines().map_while(Result::ok));
    let line = lines.find(|line| listening_port(line) == Some(port))?;
    Some(format!("socket:[{}]", line.split_whitespace().nth(9)?).into())
}

/// Returns those of the `processes` that listen on a TCP `port`.
pub(in crate::system) fn listeners(mut processes: Vec<u32>, port: u16) -> Vec<u32> {
    let socket = listening_socket("/proc/net", port);
    processes.retain(|process| {
        let files = fs::read_dir(format!("/proc/{process}/fd"))
            .into_iter()
            .flatten()
            .flatten();
        files
            .filter_map(|file| fs::read_link(file.path()).ok())
            .any(|target| Some(target) == socket)
    });
    processes
}

pub(in crate::system) fn ended_children_cpu_time(process: u32) -> Duration {
    let ticks = Stat::of(process).map_or(0, |stat| {
        Stat::CHILDREN_TICKS
            .map(|number| stat.field(number))
            .iter()
            .sum()
    });
    Duration::from_millis(ticks * 1000 / rustix::param::clock_ticks_per_second().max(1))
}

/// Binds each thread of `processes` to one of its cores: the busiest thread to the core with the index `first`, and the others to the next
/// ones in turn.
pub fn bind_threads(processes: &[u32], first: usize) {
    let mut threads: Vec<PathBuf> = processes
        .iter()
        .flat_map(|process| threads(*process))
        .collect();
    threads.sort_by_cached_key(|thread| std::cmp::Reverse(scheduler_time(thread, 0)));
    let ids = threads
        .iter()
        .filter_map(|thread| Pid::from_raw(thread.file_name()?.to_str()?.parse().ok()?));
    for (index, id) in (first..).zip(ids) {
        let allowed = sched_getaffinity(Some(id)).unwrap_or_default();
        let cores = (0..CpuSet::MAX_CPU).filter(|core| allowed.is_set(*core));
        let cores: Vec<usize> = cores.collect();
        if let Some(core) = index
            .checked_rem(cores.len())
            .and_then(|index| cores.get(index))
        {
            let mut only = CpuSet::new();
            only.set(*core);
            // If the system refuses, the measurements are only less precise.
            let _ = sched_setaffinity(Some(id), &only);
        }
    }
}

/// Opens the `schedstat` of each thread.
pub(in crate::system) fn scheduler_files(process: u32) -> Vec<File> {
    let files = threads(process).filter_map(|thread| File::open(thread.join("schedstat")).ok());
    files.collect()
}

#[cfg(test)]
mod tests {
    use std::process::{Child, Command, Stdio};
    use std::time::Instant;

    use super::*;
    use crate::system::Tether;

    /// Starts a script that prints a PID, and also returns that PID.
    fn start(script: &str) -> (Child, Tether, u32) {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let tether = Tether::attach(&mut command, Signal::KILL).unwrap();
        let mut child = command.spawn().unwrap();
        let mut lines = io::BufReader::new(child.stdout.take().unwrap()).lines();
        let printed = lines.next().unwrap().unwrap().parse().unwrap();
        (child, tether, printed)
    }

    /// Polls without sleeping, so that a process is likely to exit during a call of `members`.
    fn look_until(mut has_changed: impl FnMut() -> bool) {
        let deadline = Instant::now() + Duration::from_secs(60);
        while !has_changed() {
            assert!(Instant::now() < deadline, "nothing has changed");
        }
    }

    #[test]
    fn a_process_in_the_background_stays_a_member_while_its_script_ends() {
        for _ in 0..20 {
            let (mut child, tether, background) = start("sleep 600 & echo $!; read -r _");
            drop(child.stdin.take());
            look_until(|| {
                let members = members(tether.tree_of(child.id()));
                assert!(members.contains(&background), "{background}: {members:?}");
                child.try_wait().unwrap().is_some()
            });
        }
    }

    #[test]
    fn a_process_that_forks_and_ends_never_leaves_the_tree_empty() {
        for _ in 0..20 {
            let script = "exec 3<&0; (read -r _ <&3; sleep 600 &) & echo $!";
            let (mut child, tether, forking) = start(script);
            let input = child.stdin.take();
            child.wait().unwrap();
            drop(input);
            look_until(|| {
                let members = members(tether.tree_of(child.id()));
                assert_ne!(members, Vec::<u32>::new());
                !members.contains(&forking)
            });
        }
    }

    #[test]
    fn a_process_has_ended_only_with_its_last_thread() {
        let has_ended = |state: char, threads: u32| {
            let text = format!("7 (a) b) {state} 1 7 7 0 -1 0 0 0 0 0 0 0 0 0 20 0 {threads} 0 55");
            Stat::parse(&text).is_none()
        };
        assert!(!has_ended('S', 1));
        assert!(!has_ended('Z', 2));
        assert!(has_ended('Z', 1));
        assert!(has_ended('X', 0));
    }

    #[test]
    fn a_server_is_found_by_its_id_its_port_and_its_age() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let own = std::process::id();
        let now_s = rustix::time::clock_gettime(rustix::time::ClockId::Boottime).tv_sec as u64;
        let age_s = now_s
            - Stat::of(own).unwrap().field(Stat::START_TICKS)
                / rustix::param::clock_ticks_per_second();
        assert_eq!(find_server(own, port, age_s), Some(own));
        assert_eq!(find_server(own, port, age_s + 3600), None);
        assert_eq!(find_server(u32::MAX, port, age_s), None);
    }
}
