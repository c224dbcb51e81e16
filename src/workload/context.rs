//! What all checks of a workload file share: the list of problems, and the settings from the command line.

use std::cell::RefCell;
use std::path::PathBuf;

use super::csv_files::CsvFiles;
use super::directives::DirectiveSupport;
use super::problem::{ProblemList, Span};
use super::syntax::{Permission, Workload};
use cachebench_model::plan;

/// What the check of one variant knows about all of them.
pub(super) trait Variants {
    /// Whether `compare` has the entry `name`.
    fn has(&self, name: &str) -> bool;

    /// The number of variants, which is 1 without entries.
    fn count(&self) -> usize;

    /// Whether an expectation for `name` applies to a variant. That is its label, or one of its values, such as `allkeys-lru`.
    fn has_name(&self, variant: usize, name: &str) -> bool;

    /// The labels of all values, in alphabetical order.
    fn labels(&self) -> Vec<&str>;
}

/// What the checks need besides the workload file.
pub(super) struct Context<'a> {
    pub(super) problems: &'a ProblemList,
    /// Warnings about settings that the run ignores or completes.
    pub(super) warnings: RefCell<Vec<String>>,
    /// The CSV files that the workload names.
    pub(super) files: &'a CsvFiles<'a>,
    /// The start of the workload file, where missing settings are reported.
    pub(super) document: Span,
    /// The folder of the workload file, at which relative paths start.
    pub(super) folder: PathBuf,
    /// The default name of the workload, which is derived from its file name.
    pub(super) name: String,
    /// See [`Changes::shares_tls`](super::Changes::shares_tls).
    pub(super) shares_tls: bool,
    /// Whether the workload is only simulated, and no server is contacted.
    pub(super) is_simulated: bool,
    /// See [`Plan::ignored_events`](plan::Plan::ignored_events).
    pub(super) ignored_events: RefCell<Option<String>>,
    pub(super) compared: &'a dyn Variants,
    /// The index of the variant that is checked.
    pub(super) variant: usize,
    /// The entries of the file's `compare` that the command line has changed or removed.
    pub(super) replaced_entries: &'a [String],
    /// Whether the embedded server gets the real clock by default, because other variants have it.
    pub(super) needs_real_clock: bool,
    /// The target from the command line, with the position of the option. It overrides the `target` of the workload
    /// file.
    pub(super) target: Option<(plan::Target, Span)>,
    /// The protocol that the address of `target` names.
    pub(super) protocol: Option<plan::Protocol>,
    /// The permissions from the command line, which apply to `target`.
    pub(super) permissions: Vec<Permission>,
    /// The settings of the target that the command line has given one by one. It is empty if `compare` has targets, since a value may
    /// be for one of the others.
    pub(super) given: &'a [(String, Span)],
    /// Asks the embedded server whether it accepts a directive.
    pub(super) try_directive: &'a DirectiveSupport<'a>,
}

impl Context<'_> {
    /// Reports a problem in the workload file.
    pub(super) fn report(&self, span: Span, message: impl Into<String>) {
        self.problems.report(span, message);
    }

    /// Reports a problem if there is a position, which a setting has only if the file contains it.
    pub(super) fn refuse(&self, span: Option<Span>, message: impl Into<String>) {
        if let Some(span) = span {
            self.report(span, message);
        }
    }

    /// Adds a warning to the plan.
    pub(super) fn warn(&self, message: impl Into<String>) {
        self.warnings.borrow_mut().push(message.into());
    }

    /// Reports the target's setting `name` if the command line has given it, and says whether it has. In a file, it may be meant for
    /// another server than the one of this run.
    pub(super) fn refuse_given(&self, name: &str, message: &str) -> bool {
        let given = self.given.iter().find(|(given, _)| given == name);
        self.refuse(given.map(|(_, span)| *span), message);
        given.is_some()
    }

    /// Says that the directive `name` has no effect. That is an error if the command line has given it.
    pub(super) fn ignore_in_target(&self, name: &str, message: String) {
        if !self.refuse_given(name, &message) {
            self.warn(message);
        }
    }

    /// Reports a list if `found`, its number of items, is above `most`. The result says whether the list is too long.
    pub(super) fn is_too_long(&self, span: Span, found: usize, most: usize, items: &str) -> bool {
        if found > most {
            self.report(
                span,
                format!("{found} {items} are too many; write at most {most}"),
            );
        }
        found > most
    }

    /// The position of the target in the command line or in the workload file, for error messages.
    pub(super) fn target_span(&self, workload: &Workload) -> Span {
        let option = self.target.as_ref().map(|(_, span)| *span);
        option.or(workload.target.span()).unwrap_or(self.document)
    }
}
