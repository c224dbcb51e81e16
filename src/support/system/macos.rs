//! What is special to macOS. `linux.rs` has the same items.

use std::collections::BTreeSet;
use std::os::fd::{AsRawFd as _, FromRawFd as _, OwnedFd, RawFd};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{io, ptr};

use sysinfo::{
    CpuRefreshKind, MemoryRefreshKind, Pid, Process, ProcessRefreshKind, ProcessStatus,
    ProcessesToUpdate, System,
};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use super::{ProcessTree, TcpFigures};

/// Each `System` takes a reference to a port of the kernel and never returns it, so all callers share one.
fn system() -> Option<MutexGuard<'static, System>> {
    static SYSTEM: LazyLock<Option<Mutex<System>>> =
        LazyLock::new(|| System::new().ok().map(Mutex::new));
    let locked = SYSTEM.as_ref()?.lock();
    Some(locked.unwrap_or_else(PoisonError::into_inner))
}

pub(super) fn tcp_figures(_: RawFd) -> Option<TcpFigures> {
    None
}

/// Returns no process, because only those of Linux have a CPU quota.
pub(super) fn find_server(_: u32, _: u16, _: u64) -> Option<u32> {
    None
}

/// Returns no cores, because macOS does not bind threads to them.
pub fn allowed_cores() -> Vec<usize> {
    Vec::new()
}

/// Does nothing, because macOS does not bind threads to cores.
pub fn run_on(_: &[usize]) {}

/// Does nothing, because macOS does not bind threads to cores.
pub fn bind_threads(_: &[u32], _: usize) {}

/// Returns no core, because macOS does not bind threads to them.
pub fn current_core() -> Option<usize> {
    None
}

/// Returns false, because macOS moves the end of a sleep to that of other timers.
pub fn sleep_precisely() -> bool {
    false
}

/// Returns the model of the processor.
pub fn processor() -> Option<String> {
    let mut system = system()?;
    system.refresh_cpu_list(CpuRefreshKind::nothing());
    let name = system.cpus().first()?.brand().trim();
    (!name.is_empty()).then(|| name.to_owned())
}

/// Returns the physical memory of the machine.
pub fn memory_bytes() -> Option<u64> {
    let mut system = system()?;
    system.refresh_memory_specifics(MemoryRefreshKind::nothing().with_ram());
    Some(system.total_memory()).filter(|bytes| *bytes > 0)
}

/// Returns no size, because macOS adds swap space as it is needed.
pub fn swap_bytes() -> Option<u64> {
    None
}

/// Returns the resident memory of this process.
pub fn own_memory_bytes() -> Option<u64> {
    resident_bytes(std::process::id())
}

/// Returns no path, because macOS knows a running program only by that of its file.
pub fn own_program() -> Option<PathBuf> {
    None
}

/// Whether a signal or a debugger has stopped the process.
pub(super) fn is_suspended(process: u32) -> bool {
    of_process(process, |found| {
        u64::from(found.status() == ProcessStatus::Stop)
    })
    .is_some()
}

/// Returns the resident memory of a process.
pub(super) fn resident_bytes(process: u32) -> Option<u64> {
    of_process(process, Process::memory)
}

/// Returns the CPU time of a process, in whole milliseconds.
pub(super) fn process_cpu_time(process: u32) -> Option<Duration> {
    of_process(process, Process::accumulated_cpu_time).map(Duration::from_millis)
}

/// macOS does not tell it.
pub(super) fn ended_children_cpu_time(_: u32) -> Duration {
    Duration::ZERO
}

/// macOS does not tell which pages a fork shares.
pub(super) fn private_bytes_of_fork(_: u32) -> Option<u64> {
    None
}

/// macOS does not tell how long a thread has waited for a CPU.
pub(super) fn scheduler_files(_: u32) -> Vec<std::fs::File> {
    Vec::new()
}

/// Does nothing, because macOS cannot send a child a signal when its parent dies.
pub(super) fn prepare_child(_: rustix::process::Signal, _: u64) -> io::Result<()> {
    Ok(())
}

/// Returns the running processes in the group of `tree`.
pub(super) fn members(tree: ProcessTree) -> Vec<u32> {
    let mut ids = [0_u32; 1024];
    let group = tree.watchdog.unwrap_or(tree.child).cast_signed();
    let bytes = size_of_val(&ids) as libc::c_int;
    // SAFETY: the call writes at most `bytes` bytes to `ids`, and keeps no pointer.
    unsafe { libc::proc_listpgrppids(group, ids.as_mut_ptr().cast(), bytes) };
    let is_member =
        |id: &u32| *id != 0 && Some(*id) != tree.watchdog && resident_bytes(*id).is_some();
    ids.into_iter().filter(is_member).collect()
}

fn of_process(process: u32, read: fn(&Process) -> u64) -> Option<u64> {
    let mut system = system()?;
    let id = Pid::from_u32(process);
    let wanted = ProcessRefreshKind::nothing().with_cpu().with_memory();
    system.refresh_processes_specifics(ProcessesToUpdate::Some(&[id]), true, wanted);
    // The library reports 0 if the system has refused.
    system.process(id).map(read).filter(|value| *value > 0)
}

/// macOS has no containers.
pub fn container_memory_bytes() -> Option<u64> {
    None
}

/// macOS does not tell how long a single thread has waited for a CPU. Reports say so.
pub fn thread_delay() -> Option<Duration> {
    None
}

/// Lets other threads go first. The lowest class, `background`, would also delay the thread's timers by up to 100 ms.
pub fn set_idle_priority() {
    // SAFETY: the call takes only numbers. If it fails, the thread keeps its priority.
    unsafe { libc::pthread_set_qos_class_self_np(libc::qos_class_t::QOS_CLASS_UTILITY, 0) };
}

/// macOS has no transparent huge pages.
pub fn decline_huge_pages() {}

/// This time is only used to explain run-queue delays, and macOS does not report those.
pub(super) fn busy_time() -> Option<Duration> {
    None
}

/// macOS does not report it.
pub fn steal_time() -> Duration {
    Duration::ZERO
}

/// Returns the limit on open files that applies besides the hard limit, which is usually `unlimited`.
pub(super) fn open_files_max() -> Option<u64> {
    let name = c"kern.maxfilesperproc".as_ptr();
    let (mut files, mut bytes): (libc::c_int, _) = (0, size_of::<libc::c_int>());
    // SAFETY: the name ends with a zero byte. The call writes at most `bytes` bytes to `files`, and keeps no pointer.
    let result = unsafe {
        libc::sysctlbyname(
            name,
            (&raw mut files).cast(),
            &raw mut bytes,
            ptr::null_mut(),
            0,
        )
    };
    u64::try_from(files).ok().filter(|_| result == 0)
}

/// Says how to raise the hard limit on open files.
pub fn open_files_advice(needed: u64) -> String {
    format!("`ulimit -Hn {needed}` and `sysctl kern.maxfilesperproc={needed}` as root")
}

/// Returns those of the `processes` that listen on a TCP `port`.
pub(super) fn listeners(mut processes: Vec<u32>, port: u16) -> Vec<u32> {
    let found = Command::new("/usr/sbin/lsof")
        .args(["-nPt", &format!("-iTCP:{port}"), "-sTCP:LISTEN"])
        .stdin(Stdio::null())
        .output();
    let found = found.map(|found| found.stdout).unwrap_or_default();
    let found = String::from_utf8_lossy(&found);
    processes.retain(|process| found.lines().any(|line| line == process.to_string()));
    processes
}

/// Returns the TCP ports on which a server of cachebench may listen: those of programs with its names.
pub fn listening_ports() -> io::Result<BTreeSet<u16>> {
    // The exit code is 1 also if nothing is found.
    let found = Command::new("/usr/sbin/lsof")
        .args([
            "-nP",
            "-a",
            "-iTCP",
            "-sTCP:LISTEN",
            "-c",
            "cachebench",
            "-c",
            "redis-server",
            "-Fn",
        ])
        .stdin(Stdio::null())
        .output()?;
    let port = |line: &str| line.strip_prefix('n')?.rsplit(':').next()?.parse().ok();
    Ok(String::from_utf8_lossy(&found.stdout)
        .lines()
        .filter_map(port)
        .collect())
}

/// A timer with a resolution below a millisecond, unlike tokio's, for tasks of the runtime in which it was created. It is a kqueue with a
/// single timer, and becomes readable when that expires.
#[derive(Debug)]
pub struct Timer(AsyncFd<OwnedFd>);

impl Timer {
    pub fn new() -> io::Result<Self> {
        // SAFETY: the call has no arguments. Children do not inherit a kqueue.
        let fd = checked(unsafe { libc::kqueue() })?;
        // SAFETY: the descriptor was just created and has no other owner. The result owns it.
        let fd = unsafe {
            AsyncFd::register_with_interest(OwnedFd::from_raw_fd(fd), Interest::READABLE)
        }?;
        Ok(Self(fd))
    }

    /// Sleeps for `length`. The thread wakes up slightly later, because its core needs time to become active.
    pub async fn sleep(&mut self, length: Duration) -> io::Result<()> {
        // Setting the timer again replaces that of a sleep that was given up.
        self.exchange(&[timer(length)], &mut [])?;
        loop {
            self.0.readable().await?.clear_ready();
            // The queue signals again only after it has been emptied.
            if self.exchange(&[], &mut [timer(length)])? > 0 {
                return Ok(());
            }
        }
    }

    /// Applies `changes` and takes `events` from the queue, without waiting. Returns the number of events.
    fn exchange(
        &self,
        changes: &[libc::kevent],
        events: &mut [libc::kevent],
    ) -> io::Result<libc::c_int> {
        let at_once = libc::timespec {
            tv_sec: 0,
            tv_nsec: 0,
        };
        let (changed, room) = (changes.len() as libc::c_int, events.len() as libc::c_int);
        // SAFETY: the descriptor is a kqueue. The call accesses both lists only within their lengths, and keeps no pointer.
        checked(unsafe {
            libc::kevent(
                self.0.as_raw_fd(),
                changes.as_ptr(),
                changed,
                events.as_mut_ptr(),
                room,
                &raw const at_once,
            )
        })
    }
}

/// rustix cannot ask for `NOTE_CRITICAL`, without which the kernel delays timers to save power.
fn timer(length: Duration) -> libc::kevent {
    libc::kevent {
        ident: 0,
        filter: libc::EVFILT_TIMER,
        flags: libc::EV_ADD | libc::EV_ONESHOT,
        fflags: libc::NOTE_NSECONDS | libc::NOTE_CRITICAL,
        data: isize::try_from(length.as_nanos().max(1)).unwrap_or(isize::MAX),
        udata: ptr::null_mut(),
    }
}

fn checked(result: libc::c_int) -> io::Result<libc::c_int> {
    if result < 0 {
        Err(io::Error::last_os_error())
    } else {
        Ok(result)
    }
}
