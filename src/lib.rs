//! cachebench: a benchmark and workload generator for caches that speak the Redis protocol.
//!
//! The library does what `cachebench run` does, in four steps:
//!
//! 1. [`workload`] loads a workload, and returns a plan or all its mistakes.
//! 2. [`runner`] runs the plan, by default against the embedded server, and returns a recording.
//! 3. [`recording`] writes the recording to a file, and reads it again, also one of an earlier version.
//! 4. [`report`] computes the figures of a recording, and writes the HTML page, plots and CSV files.
//!
//! ```
//! use cachebench::runner::{self, NoObserver, StopFlag};
//! use cachebench::{recording, report, workload};
//!
//! let plan = workload::parse(
//!     "
//! keys: { count: 100 }
//! phases:
//!   - save: { keys: 0..75 }
//!   - read: { keys: 0..100 }
//! ",
//! )?;
//! let measured = runner::run(&plan, Vec::new(), &mut NoObserver, &StopFlag::new())?;
//!
//! let folder = tempfile::tempdir()?;
//! recording::write::write_recording(&measured, folder.path())?;
//! let stored = recording::read::read(folder.path())?;
//! let read = &stored.variants[0].repetitions[0].phases[1];
//! assert_eq!((read.hits, read.misses), (75, 25));
//!
//! let files = report::write(&stored, folder.path())?;
//! assert!(files.contains(&folder.path().join("report.html")));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! The other public modules are internals, and hidden from this documentation. Programs that use them keep compiling.

#![warn(missing_docs)]

mod command_line;
mod released;

pub use released::*;
