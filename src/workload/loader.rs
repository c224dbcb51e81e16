//! What is collected while a workload is read, edited and checked.

use super::problem::{ProblemList, Source, Span};

/// The texts, problems and warnings that are collected while a workload is loaded.
pub(super) struct Loader {
    /// The texts that can contain problems: the workload file and the options of the command line.
    pub(super) sources: Vec<Source>,
    pub(super) problems: ProblemList,
    /// Warnings about YCSB properties that are not supported, and about values that the command line replaces.
    pub(super) warnings: Vec<String>,
    /// The options whose setting a `--set` gives too.
    pub(super) overridden: Vec<String>,
    /// The entries of the file's `compare` that the command line has changed or removed.
    pub(super) replaced_entries: Vec<String>,
}

impl Loader {
    pub(super) fn new(file: &str, text: &str) -> Self {
        let source = Source {
            name: file.to_owned(),
            text: text.to_owned(),
            is_file: true,
        };
        Self {
            sources: vec![source],
            problems: ProblemList::default(),
            warnings: Vec::new(),
            overridden: Vec::new(),
            replaced_entries: Vec::new(),
        }
    }

    /// Stores the text of a command line option, so that problems can point to it. The result is the position of the
    /// whole text.
    pub(super) fn option(&mut self, name: String, text: String) -> Span {
        let span = Span {
            source: self.sources.len(),
            start: 0,
            length: text.len(),
        };
        self.sources.push(Source {
            name,
            text,
            is_file: false,
        });
        span
    }
}
