//! The recording of a run, from which all reports, plots, comparisons and gates are made.

#[doc(hidden)]
pub use crate::released::old_paths::in_recording::*;
pub use cachebench_stored::recording::schema;

/// What application servers, their caches and the database did in a phase. This is part of the data model of
/// recordings.
pub mod application {
    pub use cachebench_model::recording::application::{
        ApplicationRecord, ApplicationServer, CacheMemory, OriginInterval,
    };
}

#[doc(hidden)]
pub mod hlog {
    use std::io;
    use std::io::Write;

    use crate::recording::model::Recording;

    pub fn write<W: Write>(recording: &Recording, out: &mut W) -> io::Result<()> {
        cachebench_files::tables::hlog::write(&recording.into(), out)
    }
}

#[doc(hidden)]
pub mod latency {
    pub use cachebench_model::recording::latency::{Damaged, PERCENTILES, quarter_of, quarter_s};
}

#[doc(hidden)]
pub mod lost_writes {
    pub use cachebench_files::lost_writes::{FoundValue, LostWrite, list};
}

/// Adds the results of several parts of a run, which sent their requests at the same time from different processes.
pub mod merge {

    use crate::recording::model::{Recording, Repetition};
    use crate::workload::plan::Plan;
    use cachebench_stored::convert::changed;

    pub use cachebench_model::recording::merge::Damaged;

    /// Whether `cachebench merge` leaves `metric` out, because it cannot be computed from separate recordings.
    #[must_use]
    pub fn is_left_out(metric: crate::workload::plan::Metric) -> bool {
        cachebench_model::recording::merge::leaves_out(metric.into())
    }

    /// Adds the results of `other`, a recording of the same workload at the same time, to those of `whole`. What cannot be added
    /// is left out, and stays so when further recordings are added.
    ///
    /// # Errors
    ///
    /// When `other` has data that cannot be decoded.
    pub fn add_recording(whole: &mut Recording, other: &Recording) -> Result<(), Damaged> {
        changed(whole, |own| {
            cachebench_model::recording::merge::add_recording(own, &other.into())
        })
    }

    /// Adds the phases and the timeline of `other` to those of `whole`, both parts of the same run. What the server or its cluster reported
    /// stays as it is in `whole`.
    ///
    /// # Errors
    ///
    /// When a latency histogram cannot be decoded.
    pub fn add_repetition(
        plan: &Plan,
        whole: &mut Repetition,
        other: &Repetition,
    ) -> Result<(), Damaged> {
        changed(whole, |own| {
            cachebench_model::recording::merge::add_repetition(&plan.into(), own, &other.into())
        })
    }

    /// Whether both recordings contain parts of the same run.
    #[must_use]
    pub fn have_common_run(one: &Recording, other: &Recording) -> bool {
        cachebench_model::recording::merge::have_common_run(&one.into(), &other.into())
    }
}

/// The data model of recordings, schema `cachebench.recording/1`. Times are in seconds and sizes in bytes, unless a
/// name says otherwise.
pub mod model {

    #[doc(hidden)]
    pub use crate::released::old_paths::in_recording_model::*;
    pub use cachebench_model::plan::metric::FigureKind;
    pub use cachebench_model::recording::records::{
        AppliedRecord, Bucket, Census, ClusterLoad, ClusterRecord, ClusterSlice, Drawn,
        EventRecord, FanOutRecord, GroupSurvival, HotSlot, Ideal, Interval, Latency,
        LongestRecovery, Losses, Machine, MergedRecord, Outcome, PartRecord, ReadBackRecord, Reads,
        RecoveryRecord, SCHEMA, Sample, Server, SlotsRecord, SurvivalRecord, Verdict, Verified,
    };
    pub use cachebench_stored::warnings::Doubt;

    pub use cachebench_stored::records::{PhaseRecord, Recording, Repetition, VariantRecord};
}

#[doc(hidden)]
pub mod packed_columns {
    pub use cachebench_model::recording::packed_columns::{
        Damaged, pack_bits, pack_numbers, unpack_bits, unpack_numbers,
    };
}

/// Reads `recording.json` and reports where it is invalid.
pub mod read {
    use std::path::Path;

    use crate::recording::model::Recording;

    pub use cachebench_stored::read::{ReadError, SIZE_MAX_BYTES};

    /// Parses the text of a `recording.json`. Error messages contain `path`.
    ///
    /// # Errors
    /// When `text` is truncated, corrupt, not a recording, or of a newer schema.
    pub fn parse(text: &[u8], path: &Path) -> Result<Recording, ReadError> {
        Ok((&cachebench_stored::read::parse(text, path)?).into())
    }

    /// Reads the recording at `path`, which is a `recording.json` or the folder that contains one, or `-` for the standard input.
    ///
    /// # Errors
    /// When the file cannot be read, is too large, truncated, not a recording, or of a newer schema.
    pub fn read(path: &Path) -> Result<Recording, ReadError> {
        Ok((&cachebench_stored::read::read(path)?).into())
    }
}

/// Writes the result files of a run. Each file is either complete or missing, even if the process is killed.
pub mod write {
    use std::fs::{self, File};
    use std::io::{self, BufWriter};
    use std::path::{Path, PathBuf};

    use crate::recording::model::Recording;

    pub use cachebench_files::write::{
        GATE_FILE, RECORDING_FILE, Saved, WriteError, folder_for, remove_abandoned,
    };

    /// Writes a file atomically: first to a temporary file in the same folder, which is synced and
    /// then renamed. It replaces any file at `path`.
    ///
    /// # Errors
    /// When the file cannot be written, synced or renamed. An existing file stays unchanged.
    pub fn write_file(
        path: &Path,
        content: impl FnOnce(&mut BufWriter<File>) -> io::Result<()>,
    ) -> Result<PathBuf, WriteError> {
        cachebench_files::write::write_atomically(path, content, |from, to| fs::rename(from, to))
    }

    /// Writes `recording` into `folder`, which is created if necessary. If that fails, writes it into `fallback`.
    ///
    /// # Errors
    /// When writing fails in both folders. The returned error is the one for `folder`.
    pub fn save(
        recording: &Recording,
        folder: &Path,
        fallback: &Path,
    ) -> Result<Saved, WriteError> {
        cachebench_files::write::save(&recording.into(), folder, fallback)
    }

    /// Writes `recording.json` into `folder`, which is created if necessary. Returns the path of the file.
    ///
    /// # Errors
    /// When the folder cannot be created or the file cannot be written.
    pub fn write_recording(recording: &Recording, folder: &Path) -> Result<PathBuf, WriteError> {
        cachebench_files::write::write_recording(&recording.into(), folder)
    }

    /// Writes `latency.hlog`, `timeline.csv`, `survival.csv` and `lost_writes.csv`, if there is data for them. Returns the
    /// paths of the written files.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn write_tables(recording: &Recording, folder: &Path) -> Result<Vec<PathBuf>, WriteError> {
        cachebench_files::tables::write_tables(&recording.into(), folder)
    }
}
