//! Creates the file of a trace, and writes to it on a thread of its own, so that the proxy never waits for the disk.

use std::fs::{self, File, TryLockError};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use super::{Notice, RecordError};
use cachebench_support::threads::locked;
use cachebench_traces::reduce::NameHasher;
use cachebench_traces::trace::recorded::write::{Block, Packer};
use cachebench_traces::trace::recorded::{End, Header, is_trace};

/// Maximum size in bytes of the blocks that wait for the disk. Further ones are dropped.
const BACKLOG_BYTES_MAX: u64 = 64 << 20;
/// How long the end of a recording waits for a disk that accepts nothing.
const STALL_MAX: Duration = Duration::from_secs(5);

/// The open file of a trace.
#[derive(Debug)]
pub struct Output {
    file: File,
    path: PathBuf,
    /// False for a pipe or a device, where nothing can be taken back.
    is_regular: bool,
    /// The new path of the trace that was at `path` before.
    pub earlier: Option<PathBuf>,
}

impl Output {
    /// Creates the file. An earlier trace gets a number after its name, unless it may be overwritten.
    pub fn create(path: &Path, overwrites: bool) -> Result<Self, RecordError> {
        let failed = |source| RecordError::Output {
            path: path.to_owned(),
            source,
        };
        let found = fs::metadata(path).ok();
        let is_regular = found.as_ref().is_none_or(fs::Metadata::is_file);
        let mut earlier = None;
        if is_regular && found.is_some_and(|found| found.len() > 0) {
            let (old, mut begin) = (File::open(path).map_err(failed)?, Vec::new());
            if let Err(TryLockError::WouldBlock) = old.try_lock() {
                return Err(RecordError::InUse(path.to_owned()));
            }
            old.take(64).read_to_end(&mut begin).map_err(failed)?;
            if !overwrites && !is_trace(&begin) {
                return Err(RecordError::NoTrace(path.to_owned()));
            }
            if !overwrites {
                fs::rename(path, earlier.insert(unused_name(path))).map_err(failed)?;
            }
        }
        (path.parent().map_or(Ok(()), fs::create_dir_all)).map_err(failed)?;
        // Only the user can read the file, because it has the names of keys.
        let mut options = File::options();
        options.write(true).create(true).truncate(true).mode(0o600);
        let file = options.open(path).map_err(failed)?;
        if is_regular {
            // Without locks in the file system, a second recording to the same path is just not noticed.
            let _ = file.try_lock();
        }
        Ok(Self {
            file,
            path: path.to_owned(),
            is_regular,
            earlier,
        })
    }

    /// Returns a function that removes the file and puts the earlier trace back, for a recording that could not begin.
    pub fn undo(&self) -> impl Fn() + use<> {
        let (path, earlier, is_regular) =
            (self.path.clone(), self.earlier.clone(), self.is_regular);
        move || {
            // If this fails, both files stay, and nothing is lost.
            let _ = match &earlier {
                Some(earlier) => fs::rename(earlier, &path),
                None if is_regular && !path.is_symlink() => fs::remove_file(&path),
                None => Ok(()),
            };
        }
    }
}

fn unused_name(path: &Path) -> PathBuf {
    let mut number = 0_u64;
    loop {
        number += 1;
        let mut name = path.as_os_str().to_owned();
        name.push(format!(".{number}"));
        if fs::symlink_metadata(&name).is_err() {
            return name.into();
        }
    }
}

/// Work for the writer. The number is that of the commands that were dropped just before it.
enum Task {
    Write(Block, u64),
    LearnPatterns(Vec<Vec<u8>>),
    End(End, u64),
}

#[derive(Debug, Default)]
struct Progress {
    backlog_bytes: AtomicU64,
    commands: AtomicU64,
    file_bytes: AtomicU64,
    kept_words: Mutex<Option<Vec<String>>>,
}

impl Progress {
    fn note_words_of(&self, header: &Header) {
        let words = header.pattern_words.as_ref();
        *locked(&self.kept_words) = words.map(|words| words.keys().cloned().collect());
    }
}

/// What has reached the file.
#[derive(Debug, Clone)]
pub struct Written {
    pub commands: u64,
    pub bytes: u64,
    /// Whether the file has its last record.
    pub is_closed: bool,
    /// If names are hashed, the words that stay readable.
    pub kept_words: Option<Vec<String>>,
}

/// Hands blocks to the thread that writes them.
pub(super) struct Writer {
    tasks: Sender<Task>,
    closed: Receiver<bool>,
    progress: Arc<Progress>,
    notices: Sender<Notice>,
    dropped: u64,
    has_warned: bool,
    learns_words: bool,
}

impl Writer {
    /// Writes the header, and starts the thread. Unless it `learns_words`, the readable words stay those of the header.
    pub(super) fn start(
        mut output: Output,
        header: Header,
        hasher: NameHasher,
        learns_words: bool,
        notices: Sender<Notice>,
    ) -> Result<Self, RecordError> {
        let path = output.path.clone();
        // The header of a pipe cannot be written again.
        let learns_words = learns_words && output.is_regular;
        let lines = header.lines();
        let written = output.file.write_all(&lines);
        written.map_err(|source| RecordError::Output { path, source })?;
        let progress = Arc::new(Progress::default());
        progress.file_bytes.store(lines.len() as u64, Relaxed);
        progress.note_words_of(&header);
        let mut disk = Disk {
            output,
            header,
            hasher,
            packer: Packer::new().map_err(RecordError::System)?,
            packed: Vec::new(),
            missing: 0,
            has_failed: false,
            progress: Arc::clone(&progress),
            notices: notices.clone(),
        };
        let ((tasks, received), (report, closed)) = (channel(), channel());
        let thread = thread::Builder::new().name("trace".to_owned());
        (thread.spawn(move || report.send(disk.work(received)))).map_err(RecordError::System)?;
        Ok(Self {
            tasks,
            closed,
            progress,
            notices,
            dropped: 0,
            has_warned: false,
            learns_words,
        })
    }

    /// Hands over a block, or drops it if the disk is too far behind.
    pub(super) fn write(&mut self, block: Block) {
        let backlog = &self.progress.backlog_bytes;
        if backlog.load(Relaxed) > BACKLOG_BYTES_MAX {
            self.dropped += block.commands();
            if !std::mem::replace(&mut self.has_warned, true) {
                let _ = self.notices.send(Notice::SlowDisk);
            }
            return;
        }
        backlog.fetch_add(block.bytes().len() as u64, Relaxed);
        // The thread ends only after the last task.
        let _ = (self.tasks).send(Task::Write(block, std::mem::take(&mut self.dropped)));
    }

    /// Has the words of the patterns of `names` written into the header.
    pub(super) fn learn_patterns(&self, names: Vec<Vec<u8>>) {
        if !self.learns_words {
            return;
        }
        let bytes = names.iter().map(Vec::len).sum::<usize>();
        self.progress.backlog_bytes.fetch_add(bytes as u64, Relaxed);
        let _ = self.tasks.send(Task::LearnPatterns(names));
    }

    pub(super) fn is_idle(&self) -> bool {
        self.progress.backlog_bytes.load(Relaxed) == 0
    }

    /// Ends the trace, and waits for the disk as long as that makes progress.
    pub(super) fn finish(self, end: End) -> Written {
        let _ = self.tasks.send(Task::End(end, self.dropped));
        let is_closed = loop {
            let before = self.progress.backlog_bytes.load(Relaxed);
            match self.closed.recv_timeout(STALL_MAX) {
                Err(RecvTimeoutError::Timeout)
                    if self.progress.backlog_bytes.load(Relaxed) < before => {}
                result => break result.unwrap_or(false),
            }
        };
        Written {
            kept_words: locked(&self.progress.kept_words).take(),
            commands: self.progress.commands.load(Relaxed),
            bytes: self.progress.file_bytes.load(Relaxed),
            is_closed,
        }
    }
}

/// The state of the thread that writes.
struct Disk {
    output: Output,
    header: Header,
    hasher: NameHasher,
    packer: Packer,
    packed: Vec<u8>,
    /// Number of commands that are neither in the file nor marked as missing there.
    missing: u64,
    has_failed: bool,
    progress: Arc<Progress>,
    notices: Sender<Notice>,
}

impl Disk {
    /// Returns whether the last record was written.
    fn work(&mut self, tasks: Receiver<Task>) -> bool {
        for task in tasks {
            let bytes = match task {
                Task::Write(block, dropped) => {
                    self.append(&block, dropped);
                    block.bytes().len()
                }
                Task::LearnPatterns(names) => {
                    let words = self.hasher.constant_words(&names);
                    self.header.pattern_words = Some(self.hasher.with_hashes(&words));
                    let written = self.output.file.write_all_at(&self.header.lines(), 0);
                    if self.check(written) {
                        self.progress.note_words_of(&self.header);
                    }
                    names.iter().map(Vec::len).sum()
                }
                Task::End(end, dropped) => {
                    let mut block = Block::default();
                    // A block of its own for the gap would not be among those that the last record lists.
                    let missing = std::mem::take(&mut self.missing) + dropped;
                    if missing > 0 {
                        block.gap(missing);
                    }
                    block.end(&end, self.packer.chain);
                    return self.append(&block, 0);
                }
            };
            self.progress.backlog_bytes.fetch_sub(bytes as u64, Relaxed);
        }
        false
    }

    /// Appends a block, or counts its commands as missing. Each block is tried, because space may have become free.
    fn append(&mut self, block: &Block, dropped: u64) -> bool {
        self.missing += dropped;
        let chain = self.packer.chain;
        let is_broken = self.has_failed && !self.output.is_regular;
        let is_written = !is_broken && {
            let written = self.write(block);
            self.check(written)
        };
        if is_written {
            self.missing = 0;
            self.progress.commands.fetch_add(block.commands(), Relaxed);
            (self.progress.file_bytes).fetch_add(self.packed.len() as u64, Relaxed);
        } else {
            self.missing += block.commands();
            self.packer.chain = chain;
        }
        is_written
    }

    fn write(&mut self, block: &Block) -> io::Result<()> {
        self.packed.clear();
        if self.missing > 0 {
            let mut gap = Block::default();
            gap.gap(self.missing);
            self.packer.pack(&gap, &mut self.packed)?;
        }
        self.packer.pack(block, &mut self.packed)?;
        let (file, length) = (
            &mut self.output.file,
            self.progress.file_bytes.load(Relaxed),
        );
        if !self.output.is_regular {
            return file.write_all(&self.packed);
        }
        // A part of a block would hide the blocks after it.
        file.write_all_at(&self.packed, length)
            .inspect_err(|_| drop(file.set_len(length)))
    }

    /// Reports the first error. Returns whether there was none this time.
    fn check(&mut self, result: io::Result<()>) -> bool {
        let Err(error) = result else { return true };
        if !std::mem::replace(&mut self.has_failed, true) {
            let _ = self.notices.send(Notice::CannotWrite(error));
        }
        false
    }
}
