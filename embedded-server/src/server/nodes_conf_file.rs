//! Writes nodes.conf. A separate thread does this, so that the server waits for the disk only where it must: before it sends a
//! vote or a new epoch.
//!
//! A new version is written to a temporary file, synced and then renamed, so that after a crash the file is either the old
//! version or the new one. If several versions arrive while the disk is busy, only the latest is written. The file stays locked
//! as long as the server runs, since two nodes with the same ID would break the cluster.

use std::fs::{self, File};
use std::io::{self, Write};
use std::mem;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};

use crate::system::replace_file::lock;
use crate::system::{replace_file, text_file};

/// The nodes.conf file of a running server, with the thread that writes it.
#[derive(Debug)]
pub(crate) struct NodesFile {
    desk: Arc<WriterState>,
    writer: Option<JoinHandle<()>>,
}

/// The state that the server and the thread that writes nodes.conf share.
#[derive(Debug, Default)]
struct WriterState {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    /// The contents of nodes.conf that the writer thread has to write next.
    pending: Option<String>,
    /// How many versions of nodes.conf the server has handed over to the writer thread.
    asked: u64,
    /// How many versions of nodes.conf are on the disk or were replaced by a later version before they were written.
    done: u64,
    failure: Option<io::Error>,
    is_over: bool,
}

impl WriterState {
    fn lock(&self) -> MutexGuard<'_, State> {
        // The lock is never poisoned, since no code that holds it can panic.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn wait<'a>(&self, state: MutexGuard<'a, State>) -> MutexGuard<'a, State> {
        self.changed
            .wait(state)
            .unwrap_or_else(PoisonError::into_inner)
    }
}

impl NodesFile {
    /// Opens and locks nodes.conf, which is created if it does not exist. Returns the file and its contents.
    ///
    /// # Errors
    /// [`io::ErrorKind::WouldBlock`] if another running server has locked the file; otherwise the error of the operating
    /// system.
    pub(crate) fn open(path: PathBuf) -> io::Result<(Self, String)> {
        let mut file = File::options()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(&path)?;
        lock(&file)?;
        let (opened, named) = (file.metadata()?, fs::metadata(&path)?);
        if (opened.dev(), opened.ino()) != (named.dev(), named.ino()) {
            // Another server has replaced nodes.conf since this one opened it.
            return Err(io::ErrorKind::WouldBlock.into());
        }
        let text = String::from_utf8(text_file::read(&mut file)?);
        let text = text.map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
        let desk = Arc::new(WriterState::default());
        let theirs = Arc::clone(&desk);
        let writer = thread::Builder::new()
            .name("nodes.conf".into())
            .spawn(move || serve(&theirs, &path, file))?;
        let writer = Some(writer);
        Ok((Self { desk, writer }, text))
    }

    /// Hands over `text` as the new contents of nodes.conf. If `durably` is set, waits until the text is on the disk.
    ///
    /// # Errors
    /// The error of writing `text` or, without `durably`, that of an earlier write.
    pub(crate) fn save(&self, text: String, durably: bool) -> io::Result<()> {
        let mut state = self.desk.lock();
        state.asked += 1;
        state.pending = Some(text);
        self.desk.changed.notify_all();
        while durably && state.done < state.asked {
            state = self.desk.wait(state);
        }
        state.failure.take().map_or(Ok(()), Err)
    }

    /// Returns the error of the last failed write of nodes.conf. Each error is returned only once.
    ///
    /// # Errors
    /// The error that the operating system returned for that write.
    pub(crate) fn check(&self) -> io::Result<()> {
        self.desk.lock().failure.take().map_or(Ok(()), Err)
    }
}

impl Drop for NodesFile {
    fn drop(&mut self) {
        self.desk.lock().is_over = true;
        self.desk.changed.notify_all();
        if let Some(writer) = self.writer.take() {
            // The result is ignored, since the writer thread has already reported its errors.
            let _ = writer.join();
        }
    }
}

/// Writes each new version of nodes.conf to the disk, until the server stops and the last version is written.
fn serve(desk: &WriterState, path: &Path, mut locked: File) {
    let mut state = desk.lock();
    loop {
        let Some(text) = state.pending.take() else {
            if state.is_over {
                // A process that another thread is just starting has a copy of the file until it executes its program, and the
                // copy would keep the lock. An error does not matter, since some file systems do not support locks.
                let _ = locked.unlock();
                return;
            }
            state = desk.wait(state);
            continue;
        };
        let number = state.asked;
        drop(state);
        let written = replace(path, &text);
        state = desk.lock();
        state.done = number;
        match written {
            Ok(file) => drop(mem::replace(&mut locked, file)),
            Err(error) => state.failure = Some(error),
        }
        desk.changed.notify_all();
    }
}

/// Replaces the file at `path` with a new, locked one that contains `text`.
fn replace(path: &Path, text: &str) -> io::Result<File> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    replace_file::replace(path, (&name, ".tmp"), |file| {
        file.write_all(text.as_bytes())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_text_is_there_when_it_was_waited_for_and_when_the_node_ends() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("nodes.conf");
        let (file, text) = NodesFile::open(path.clone()).unwrap();
        assert_eq!(text, "");
        for number in 0..50 {
            file.save(number.to_string(), number % 10 == 0).unwrap();
            let found: i32 = fs::read_to_string(&path).unwrap().parse().unwrap_or(0);
            assert!(found >= number - number % 10, "{found} at {number}");
        }
        drop(file);
        assert_eq!(fs::read_to_string(&path).unwrap(), "49");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_file_is_one_nodes_as_long_as_it_runs() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("nodes.conf");
        let (file, _) = NodesFile::open(path.clone()).unwrap();
        let refusal = || NodesFile::open(path.clone()).unwrap_err().kind();
        assert_eq!(refusal(), io::ErrorKind::WouldBlock);
        file.save("one".into(), true).unwrap();
        assert_eq!(refusal(), io::ErrorKind::WouldBlock);
        drop(file);
        assert_eq!(NodesFile::open(path).unwrap().1, "one");
    }

    #[test]
    fn a_failure_is_told_to_who_waits_and_to_who_asks() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("nodes.conf");
        let (file, _) = NodesFile::open(path).unwrap();
        fs::remove_dir_all(folder.path()).unwrap();
        assert!(file.save("one".into(), true).is_err());
        assert!(file.check().is_ok());
        file.save("two".into(), false).unwrap();
        let began = std::time::Instant::now();
        while file.check().is_ok() {
            assert!(began.elapsed().as_secs() < 120, "the failure is not told");
            thread::yield_now();
        }
    }
}
