//! What is special to Linux. `macos.rs` has the same items.

#[path = "linux_processes.rs"]
mod processes;

use std::collections::BTreeSet;
use std::os::fd::{OwnedFd, RawFd};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};
use rustix::time::{
    Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
    timerfd_settime,
};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use super::{TcpFigures, arm_processors};
pub use processes::bind_threads;
pub(super) use processes::{
    ended_children_cpu_time, find_server, is_suspended, listeners, members, prepare_child,
    private_bytes_of_fork, process_cpu_time, resident_bytes, scheduler_files,
};

/// Returns the numbers of the cores on which the calling thread may run.
pub fn allowed_cores() -> Vec<usize> {
    let allowed = sched_getaffinity(None).unwrap_or_default();
    (0..CpuSet::MAX_CPU)
        .filter(|core| allowed.is_set(*core))
        .collect()
}

/// Lets the calling thread run only on `cores`, if the system permits that.
pub fn run_on(cores: &[usize]) {
    let mut allowed = CpuSet::new();
    cores.iter().for_each(|core| allowed.set(*core));
    let _ = sched_setaffinity(None, &allowed);
}

/// Returns the core on which the calling thread runs now.
pub fn current_core() -> Option<usize> {
    Some(rustix::thread::sched_getcpu())
}

/// Removes the calling thread's timer slack, which lengthens each sleep by up to 50 µs. Returns false if the system refuses.
pub fn sleep_precisely() -> bool {
    rustix::thread::set_current_timer_slack(Some(std::num::NonZeroU64::MIN)).is_ok()
}

/// Returns the model of the processor.
pub fn processor() -> Option<String> {
    processor_in(&fs::read_to_string("/proc/cpuinfo").ok()?)
}

fn processor_in(cpuinfo: &str) -> Option<String> {
    // Where ARM has a `model name`, it is the same for all processors.
    match (
        field(cpuinfo, "CPU implementer"),
        field(cpuinfo, "CPU part"),
    ) {
        (Some(implementer), Some(part)) => Some(arm_processors::name(implementer, part)),
        _ => field(cpuinfo, "model name").map(str::to_owned),
    }
}

/// Returns the physical memory of the machine.
pub fn memory_bytes() -> Option<u64> {
    size(&fs::read_to_string("/proc/meminfo").ok()?, "MemTotal")
}

/// Returns the swap space of the machine.
pub fn swap_bytes() -> Option<u64> {
    size(&fs::read_to_string("/proc/meminfo").ok()?, "SwapTotal")
}

/// Returns the memory of this process that the system cannot take back without swapping.
pub fn own_memory_bytes() -> Option<u64> {
    size(&fs::read_to_string("/proc/self/status").ok()?, "RssAnon")
}

/// Returns a path of the running program that stays valid if its file is replaced, if the system has one.
pub fn own_program() -> Option<PathBuf> {
    Some(PathBuf::from("/proc/self/exe")).filter(|path| path.is_symlink())
}

/// Returns the value of the first line of the form `name: value`.
fn field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let value = |line: &'a str| line.strip_prefix(name)?.trim_start().strip_prefix(':');
    text.lines().find_map(value).map(str::trim)
}

fn size(text: &str, name: &str) -> Option<u64> {
    let kilobytes: u64 = field(text, name)?.strip_suffix(" kB")?.parse().ok()?;
    Some(kilobytes * 1024)
}

/// Returns the lowest memory limit of the control groups of this process.
pub fn container_memory_bytes() -> Option<u64> {
    let own_groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    // The mark of the process's line, the folder and the file, in the second and the first version of control groups.
    let versions = [
        ("0::/", "/sys/fs/cgroup", "memory.max"),
        (
            ":memory:/",
            "/sys/fs/cgroup/memory",
            "memory.limit_in_bytes",
        ),
    ];
    let files = versions.into_iter().flat_map(|(mark, root, file)| {
        let line = own_groups.lines().find_map(|line| line.split_once(mark));
        let groups = Path::new(line.map_or("", |(_, group)| group)).ancestors();
        groups.map(move |group| Path::new(root).join(group).join(file))
    });
    let limits = files.filter_map(|file| fs::read_to_string(file).ok()?.trim().parse().ok());
    limits.filter(|bytes| *bytes > 0).min()
}

/// Returns the time in which the calling thread was ready, but waited for a CPU.
pub fn thread_delay() -> Option<Duration> {
    scheduler_time(Path::new("/proc/thread-self"), 1)
}

/// The first two numbers in `schedstat` are the nanoseconds on a CPU and in the queue for one (Documentation/scheduler/sched-stats.rst).
fn scheduler_time(thread: &Path, column: usize) -> Option<Duration> {
    let text = fs::read_to_string(thread.join("schedstat")).ok()?;
    let nanoseconds = text.split_whitespace().nth(column)?.parse().ok()?;
    Some(Duration::from_nanos(nanoseconds))
}

/// How long a hypervisor has kept a core of this machine waiting since it was booted, on average.
pub fn steal_time() -> Duration {
    let ticks = fs::read_to_string("/proc/stat")
        .ok()
        .and_then(|stat| steal_ticks(&stat));
    Duration::from_secs(ticks.unwrap_or(0)).div_f64(rustix::param::clock_ticks_per_second() as f64)
}

fn steal_ticks(stat: &str) -> Option<u64> {
    let mut lines = stat.lines().take_while(|line| line.starts_with("cpu"));
    let of_all_cores: u64 = lines.next()?.split_whitespace().nth(8)?.parse().ok()?;
    of_all_cores.checked_div(lines.count() as u64)
}

/// Returns the CPU time that all processes have used since boot, on the cores that the calling thread may run on.
pub(super) fn busy_time() -> Option<Duration> {
    let ticks = busy_ticks(&fs::read_to_string("/proc/stat").ok()?, &allowed_cores());
    Some(Duration::from_secs(ticks).div_f64(rustix::param::clock_ticks_per_second() as f64))
}

/// The first three columns of a core are its time in user mode, in user mode with a low priority, and in the kernel (proc_stat(5)).
fn busy_ticks(stat: &str, cores: &[usize]) -> u64 {
    let of_core = |line: &str| {
        let (core, columns) = line.strip_prefix("cpu")?.split_once(' ')?;
        let ticks = columns.split(' ').take(3).flat_map(str::parse::<u64>);
        cores
            .contains(&core.parse().ok()?)
            .then(|| ticks.sum::<u64>())
    };
    stat.lines().filter_map(of_core).sum()
}

/// Lets the calling thread run only when its core is otherwise idle (`SCHED_IDLE`, see sched(7)). On a busy core it still gets about
/// 0.3 % of the time. If the system refuses, the thread keeps its priority, and measurements are slightly less accurate.
pub fn set_idle_priority() {
    let parameters = libc::sched_param { sched_priority: 0 };
    // SAFETY: sched_setscheduler reads one `sched_param` from `parameters` and does not keep the pointer.
    unsafe { libc::sched_setscheduler(0, libc::SCHED_IDLE, &raw const parameters) };
}

/// `struct tcp_info` of include/uapi/linux/tcp.h only ever grows at its end. The C libraries declare different parts of it, so its
/// fields are read by their offsets. Those that an older kernel lacks stay 0.
pub(super) fn tcp_figures(socket: RawFd) -> Option<TcpFigures> {
    let info: [u8; 228] = socket_option(socket, libc::IPPROTO_TCP, libc::TCP_INFO)?;
    let field = |offset: usize| Some(u32::from_ne_bytes(*info.get(offset..)?.first_chunk()?));
    Some(TcpFigures {
        id: u64::from_ne_bytes(socket_option(socket, libc::SOL_SOCKET, libc::SO_COOKIE)?),
        round_trip: Duration::from_micros(field(68)?.into()), // tcpi_rtt
        retransmitted: field(100)?,                           // tcpi_total_retrans
        duplicates: field(216)?,                              // tcpi_dsack_dups
        out_of_order: field(224)?,                            // tcpi_rcv_ooopack
    })
}

fn socket_option<const BYTES: usize>(socket: RawFd, level: i32, name: i32) -> Option<[u8; BYTES]> {
    let (mut value, mut length) = ([0; BYTES], BYTES as libc::socklen_t);
    // SAFETY: getsockopt writes at most `length` bytes and keeps no pointer. It fails for a descriptor that is closed or no socket, and
    // reading these options changes nothing for the owner of a socket.
    let status = unsafe {
        libc::getsockopt(
            socket,
            level,
            name,
            value.as_mut_ptr().cast(),
            &raw mut length,
        )
    };
    (status == 0).then_some(value)
}

/// Turns transparent huge pages off for this process. A load generator needs so little memory that they would multiply it.
pub fn decline_huge_pages() {
    // If the system refuses, the process only takes more memory.
    let _ = rustix::thread::disable_transparent_huge_pages(true);
}

/// Returns the limit on open files that applies besides the hard limit. On Linux, the hard limit cannot be above it.
pub(super) fn open_files_max() -> Option<u64> {
    None
}

/// Says how to raise the hard limit on open files.
pub fn open_files_advice(needed: u64) -> String {
    format!("`ulimit -Hn {needed}` as root, or LimitNOFILE={needed} in the systemd unit")
}

/// Returns the TCP ports on which a server of cachebench may listen: all in this container.
pub fn listening_ports() -> io::Result<BTreeSet<u16>> {
    let mut ports = ports_in(&fs::read_to_string("/proc/net/tcp")?);
    // The file is missing where IPv6 is disabled.
    ports.extend(ports_in(
        &fs::read_to_string("/proc/net/tcp6").unwrap_or_default(),
    ));
    Ok(ports)
}

fn ports_in(table: &str) -> BTreeSet<u16> {
    table.lines().filter_map(listening_port).collect()
}

/// Reads a line of /proc/net/tcp.
fn listening_port(line: &str) -> Option<u16> {
    const LISTENING: &str = "0A";
    let mut words = line.split_whitespace().skip(1);
    let address = words.next()?;
    let state = words.nth(1)?;
    if state != LISTENING {
        return None;
    }
    u16::from_str_radix(address.rsplit(':').next()?, 16).ok()
}

/// A timer with a resolution below a millisecond, unlike tokio's, for tasks of the runtime in which it was created.
#[derive(Debug)]
pub struct Timer(AsyncFd<OwnedFd>);

impl Timer {
    pub fn new() -> io::Result<Self> {
        let flags = TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC;
        let fd = timerfd_create(TimerfdClockId::Monotonic, flags)?;
        // SAFETY: the descriptor is open, and the result owns it.
        let fd = unsafe { AsyncFd::register_with_interest(fd, Interest::READABLE) }?;
        Ok(Self(fd))
    }

    /// Sleeps for `length`. The thread wakes up slightly later, because its core needs time to become active.
    pub async fn sleep(&mut self, length: Duration) -> io::Result<()> {
        let setting = Itimerspec {
            it_interval: Timespec::default(),
            it_value: Timespec {
                tv_sec: i64::try_from(length.as_secs()).unwrap_or(i64::MAX),
                // A time of zero would disable the timer.
                tv_nsec: length.subsec_nanos().max(1).cast_signed().into(),
            },
        };
        timerfd_settime(&self.0, TimerfdTimerFlags::empty(), &setting)?;
        // The expiration count does not have to be read: setting the timer again resets it, and events are edge-triggered.
        self.0.readable().await?.clear_ready();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_found_by_name() {
        let text =
            "MemTotalOther: 1 kB\nMemTotal:       4096 kB\nmodel name\t: A Processor @ 2 GHz\n";
        assert_eq!(size(text, "MemTotal"), Some(4 << 20));
        assert_eq!(processor_in(text).as_deref(), Some("A Processor @ 2 GHz"));
        assert_eq!(field(text, "absent"), None);
    }

    #[test]
    fn arm_processors_are_named_by_their_numbers() {
        for (part, name) in [
            ("0xd0c", "ARM Neoverse-N1"),
            ("0xfff", "ARM (implementer 0x41, part 0xfff)"),
        ] {
            let text = format!(
                "processor\t: 0\nCPU implementer\t: 0x41\nCPU architecture: 8\nCPU variant\t: 0x3\nCPU part\t: {part}\n"
            );
            assert_eq!(processor_in(&text).as_deref(), Some(name));
        }
    }

    #[test]
    fn only_listening_ports_are_found() {
        let table = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid
   0: 00000000:18EB 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1
   1: 0100007F:18EC 0100007F:D2F0 01 00000000:00000000 00:00000000 00000000     0        0 2
   2: 00000000000000000000000000000000:3FFB 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 0 0 3
";
        assert_eq!(ports_in(table), [6379, 16_379].into());
        assert!(ports_in("").is_empty());
    }

    #[test]
    fn only_the_work_of_the_allowed_cores_counts_as_busy() {
        let stat = "cpu  111 222 333 9000\ncpu0 1 2 3 3000\ncpu1 10 20 30 3000\ncpu2 100 200 300 3000\nintr 9";
        assert_eq!(busy_ticks(stat, &[0, 2]), 606);
    }

    #[test]
    fn steal_time_is_the_mean_of_the_cores() {
        assert_eq!(
            steal_ticks("cpu  1 2 3 4 5 6 7 80 9 10\ncpu0 1\ncpu1 1\nintr 9"),
            Some(40)
        );
    }
}
