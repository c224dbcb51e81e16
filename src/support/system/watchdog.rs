//! Ends a child when cachebench dies, on systems whose kernel does not do that.
//!
//! A shell waits for the end of a pipe that only cachebench writes to, and then signals its own process group, which the child has
//! joined. Unlike the id of the child, the id of this group cannot pass to another process while the shell waits.

use std::io;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};

use rustix::process::Signal;

/// The kernel sends SIGHUP to a group that loses its parent while a member is paused, and SIGQUIT would make the shell dump core.
const SCRIPT: &str = r#"trap '' HUP QUIT; read -r _; kill -"$1" 0"#;

/// Makes sure that a child does not outlive cachebench, as long as this value exists.
#[derive(Debug)]
pub(crate) struct Tether(Child);

impl Tether {
    /// Lets `command` get `signal` if cachebench dies, and puts it into a process group that Ctrl-C in the terminal does not reach.
    pub(crate) fn attach(command: &mut Command, signal: Signal) -> io::Result<Self> {
        let shell = Command::new("/bin/sh")
            .args([
                "-c",
                SCRIPT,
                "cachebench-watchdog",
                &signal.as_raw().to_string(),
            ])
            .env_clear()
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn()?;
        command.process_group(shell.id().cast_signed());
        Ok(Self(shell))
    }
}

impl Drop for Tether {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt as _;

    use super::*;

    #[test]
    fn the_child_gets_the_signal_when_the_pipe_ends() {
        for signal in [Signal::KILL, Signal::TERM] {
            let mut command = Command::new("sleep");
            let mut tether = Tether::attach(command.arg("60"), signal).unwrap();
            let mut child = command.spawn().unwrap();
            // The kernel does the same when cachebench dies.
            drop(tether.0.stdin.take());
            assert_eq!(child.wait().unwrap().signal(), Some(signal.as_raw()));
        }
    }

    #[test]
    fn a_dropped_tether_sends_no_signal() {
        let mut command = Command::new("cat");
        let tether = Tether::attach(command.stdin(Stdio::piped()), Signal::KILL).unwrap();
        let mut child = command.spawn().unwrap();
        drop(tether);
        assert!(child.wait().unwrap().success());
    }
}
