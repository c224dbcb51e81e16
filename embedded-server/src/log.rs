//! The server log. The library passes messages to a function of the program and prints nothing itself.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

/// The level of a log message. The levels have the names that the directive `loglevel` uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// `debug`: messages for developers of the server.
    Debug,
    /// `verbose`: messages about frequent events.
    Verbose,
    /// `notice`: messages about events that an operator may want to know about.
    Notice,
    /// `warning`: messages about problems that an operator must know about.
    Warning,
}

/// The destination of log messages. By default the messages are discarded.
#[derive(Clone, Default)]
pub struct Log {
    writer: Option<Arc<Writer>>,
    /// The lowest level that is written, as a number. Without it, all messages are written.
    lowest: Option<Arc<AtomicU8>>,
}

type Writer = dyn Fn(Level, &str) + Send + Sync;

impl Log {
    /// Creates a log that calls `write` with each message, on the thread of the server.
    pub fn new(write: impl Fn(Level, &str) + Send + Sync + 'static) -> Self {
        Self {
            writer: Some(Arc::new(write)),
            lowest: None,
        }
    }

    /// Makes the log leave out the messages below `loglevel`, a value of that directive such as `notice`. A server that writes to
    /// the log keeps the level equal to its directive, also after CONFIG SET.
    #[must_use]
    pub fn with_level(mut self, loglevel: &str) -> Self {
        self.lowest = Some(Arc::default());
        self.set_level(loglevel);
        self
    }

    pub(crate) fn set_level(&self, loglevel: &str) {
        let level = match loglevel {
            "debug" => Level::Debug as u8,
            "verbose" => Level::Verbose as u8,
            "warning" => Level::Warning as u8,
            "nothing" => u8::MAX,
            _ => Level::Notice as u8,
        };
        if let Some(lowest) = &self.lowest {
            lowest.store(level, Ordering::Relaxed);
        }
    }

    /// Passes a log message to the function of the program, if the program has provided one.
    pub fn write(&self, level: Level, message: &str) {
        let lowest = self
            .lowest
            .as_ref()
            .map_or(0, |lowest| lowest.load(Ordering::Relaxed));
        if let Some(write) = self.writer.as_ref().filter(|_| level as u8 >= lowest) {
            write(level, message);
        }
    }
}

impl fmt::Debug for Log {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(if self.writer.is_some() {
            "Log(to somebody)"
        } else {
            "Log(nowhere)"
        })
    }
}
