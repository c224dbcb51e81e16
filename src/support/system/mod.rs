//! Facts and functions of the machine and its operating system. What differs between systems is in `linux.rs` and `macos.rs`, which have
//! the same items. A value that the system does not provide is `None`.

#[cfg(not(target_os = "macos"))]
mod arm_processors;
mod cpu_quota;
pub mod memory_cap;
#[cfg_attr(not(target_os = "macos"), path = "linux.rs")]
#[cfg_attr(target_os = "macos", path = "macos.rs")]
mod os;
mod process_tree;
pub mod signal_handlers;
pub mod socket_guard;
mod tcp;
mod watchdog;

use std::path::Path;
use std::time::Duration;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustix::time::{ClockId, clock_gettime};

pub use cpu_quota::CpuQuota;
pub use os::{
    Timer, allowed_cores, bind_threads, container_memory_bytes, current_core, decline_huge_pages,
    listening_ports, memory_bytes, open_files_advice, own_memory_bytes, own_program, processor,
    run_on, set_idle_priority, sleep_precisely, steal_time, swap_bytes, thread_delay,
};
pub use process_tree::{ProcessTree, RunQueueDelay};
pub use tcp::TcpFigures;
pub(crate) use watchdog::Tether;

/// Returns the name of this machine.
pub fn host_name() -> String {
    match &*rustix::system::uname().nodename().to_string_lossy() {
        "" => "an unknown host".to_owned(),
        name => name.to_owned(),
    }
}

/// Returns the operating system, the processor architecture and the version of the kernel, such as `linux x86_64 6.1.0`.
pub fn description() -> String {
    use std::env::consts::{ARCH, OS};
    let names = rustix::system::uname();
    format!("{OS} {ARCH} {}", names.release().to_string_lossy())
}

/// Creates a folder that is removed when the returned value is dropped.
pub fn temporary_folder() -> std::io::Result<tempfile::TempDir> {
    tempfile::Builder::new().prefix("cachebench-").tempdir()
}

/// Returns the CPU time of the calling thread, in user mode and in the kernel.
pub fn thread_cpu_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

/// A snapshot of the CPU time used by this process, and by all processes on the cores that it may run on.
#[derive(Debug, Clone, Copy)]
pub struct CoreUse {
    own: Duration,
    total: Duration,
}

impl CoreUse {
    pub fn now() -> Option<Self> {
        Some(Self {
            own: os::process_cpu_time(std::process::id())?,
            total: os::busy_time()?,
        })
    }

    /// Returns the share of other processes in the CPU time that was used since this moment; `None` if none was counted.
    pub fn share_of_others_since(self) -> Option<f64> {
        let now = Self::now()?;
        let total = now.total.saturating_sub(self.total);
        let others = total.saturating_sub(now.own.saturating_sub(self.own));
        (!total.is_zero()).then(|| others.div_duration_f64(total))
    }
}

/// Returns the lower of `ulimit -v` and `ulimit -d`. An allocation beyond it fails, even if its pages are never used.
pub fn address_space_bytes() -> Option<u64> {
    let limits = [Resource::As, Resource::Data].map(|resource| getrlimit(resource).current);
    limits
        .into_iter()
        .flatten()
        .filter(|bytes| *bytes > 0)
        .min()
}

/// Returns the lowest of the machine's memory, the limit of a container or service, and `ulimit -v`.
pub fn memory_limit() -> Option<u64> {
    let limits = [
        memory_bytes(),
        container_memory_bytes(),
        address_space_bytes(),
    ];
    limits
        .into_iter()
        .flatten()
        .filter(|bytes| *bytes > 0)
        .min()
}

/// Returns the free space of the file system on which `folder` is or will be created.
pub fn free_disk_bytes(folder: &Path) -> Option<u64> {
    let existing = folder.ancestors().find(|folder| folder.exists());
    let found = rustix::fs::statvfs(existing.unwrap_or(Path::new("."))).ok()?;
    // Some network file systems report no sizes.
    (found.f_blocks > 0).then_some(found.f_bavail.saturating_mul(found.f_frsize))
}

/// Raises the soft limit on open files as far as the system allows. Returns the new limit, or `None` if there is none.
pub fn raise_open_files_limit() -> Option<u64> {
    let before = getrlimit(Resource::Nofile);
    let most = before.maximum.into_iter().chain(os::open_files_max()).min();
    let raised = Rlimit {
        current: most,
        ..before
    };
    match setrlimit(Resource::Nofile, raised) {
        Ok(()) => most,
        Err(_) => before.current,
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::process::{Command, Stdio};
    use std::time::Instant;

    use super::os::{process_cpu_time, resident_bytes};
    use super::*;

    fn printed(script: &str) -> String {
        let output = Command::new("sh").args(["-c", script]).output().unwrap();
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    }

    #[test]
    fn the_machine_is_the_one_that_its_tools_describe() {
        assert_eq!(host_name(), printed("uname -n"));
        assert!(description().ends_with(&format!(" {}", printed("uname -r"))));
        assert!(processor().is_some_and(|name| !name.is_empty()));
        assert_eq!(
            memory_bytes(),
            Some(embedded_server::system::host::memory_bytes())
        );
        let limit = raise_open_files_limit().unwrap();
        assert_eq!(limit.to_string(), printed("ulimit -n"));
    }

    #[test]
    fn a_child_has_cpu_time_and_memory_until_it_ends() {
        let script = "i=0; while [ $i -lt 10000 ]; do i=$((i + 1)); done; echo; read -r _";
        let mut shell = Command::new("sh");
        shell
            .args(["-c", script])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let began = Instant::now();
        let mut child = shell.spawn().unwrap();
        child.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
        let time = process_cpu_time(child.id()).unwrap();
        // One thread cannot use more CPU time than has passed.
        assert!(
            (Duration::from_millis(1)..began.elapsed()).contains(&time),
            "{time:?}"
        );
        let bytes = resident_bytes(child.id()).unwrap();
        assert!((64 << 10..64 << 20).contains(&bytes), "{bytes}");
        child.stdin.take().unwrap().write_all(b"\n").unwrap();
        child.wait().unwrap();
        assert_eq!(
            (process_cpu_time(child.id()), resident_bytes(child.id())),
            (None, None)
        );
    }

    #[test]
    fn a_listening_port_is_found() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        assert!(listening_ports().unwrap().contains(&port));
    }

    #[tokio::test]
    async fn the_timer_ends_every_sleep_also_after_one_was_given_up() {
        let mut timer = Timer::new().unwrap();
        let given_up = tokio::time::timeout(
            Duration::from_millis(1),
            timer.sleep(Duration::from_secs(3600)),
        );
        assert!(given_up.await.is_err());
        for microseconds in [0, 50, 1500] {
            let sleep = timer.sleep(Duration::from_micros(microseconds));
            tokio::time::timeout(Duration::from_secs(60), sleep)
                .await
                .unwrap()
                .unwrap();
        }
    }

    #[test]
    fn the_time_of_a_process_includes_threads_that_have_ended() {
        let length = Duration::from_millis(200);
        let before = process_cpu_time(std::process::id()).unwrap();
        std::thread::spawn(move || while thread_cpu_time() < length {})
            .join()
            .unwrap();
        assert!(process_cpu_time(std::process::id()).unwrap() >= before + length * 9 / 10);
    }
}
