//! Builds logs of MONITOR for unit tests.

use std::io::Cursor;

use super::Reactions;
use crate::trace::Trace;
use cachebench_model::plan::TraceFormat;

/// One connection that sends a command every 200 ms.
#[derive(Default)]
pub(crate) struct TestLog {
    lines: Vec<String>,
}

impl TestLog {
    pub(crate) fn send(&mut self, command: &str) {
        self.pipeline([command.to_owned()]);
    }

    /// Sends `commands` at the same time.
    pub(crate) fn pipeline(&mut self, commands: impl IntoIterator<Item = String>) {
        let time = 1_700_000_000.0 + self.lines.len() as f64 / 5.0;
        for command in commands {
            let words = command.replace(' ', "\" \"");
            self.lines
                .push(format!("{time:.6} [0 127.0.0.1:5001] \"{words}\"\n"));
        }
    }

    /// A lookup and its refill.
    pub(crate) fn miss(&mut self, key: &str) {
        self.send(&format!("GET {key}"));
        self.send(&format!("SET {key} value"));
    }

    pub(crate) fn trace(&self) -> Trace {
        Trace::new(
            "log",
            Cursor::new(self.lines.concat()),
            &TraceFormat::Monitor,
        )
        .unwrap()
    }

    pub(crate) fn analysed(&self) -> Reactions {
        Reactions::learn(self.trace(), u64::MAX)
    }
}
