//! The recording of a run, from which all reports, plots, comparisons and gates are made.

pub use crate::model::recording::schema;
#[doc(hidden)]
pub use crate::released::old_paths::in_recording::*;

/// What application servers, their caches and the database did in a phase. This is part of the data model of
/// recordings.
pub mod application {
    pub use crate::model::recording::application::{
        ApplicationRecord, ApplicationServer, CacheMemory, OriginInterval,
    };
}

#[doc(hidden)]
pub mod hlog {
    pub use crate::output::tables::hlog::write;
}

#[doc(hidden)]
pub mod latency {
    pub use crate::model::recording::latency::{Damaged, PERCENTILES, quarter_of, quarter_s};
}

#[doc(hidden)]
pub mod lost_writes {
    pub use crate::output::lost_writes::{FoundValue, LostWrite, list};
}

/// Adds the results of several parts of a run, which sent their requests at the same time from different processes.
pub mod merge {
    pub use crate::model::recording::merge::{
        Damaged, add_recording, add_repetition, have_common_run, is_left_out,
    };
}

/// The data model of recordings, schema `cachebench.recording/1`. Times are in seconds and sizes in bytes, unless a
/// name says otherwise.
pub mod model {
    pub use crate::model::plan::metric::FigureKind;
    pub use crate::model::recording::records::{
        AppliedRecord, Bucket, Census, ClusterLoad, ClusterRecord, ClusterSlice, Doubt, Drawn,
        EventRecord, FanOutRecord, GroupSurvival, HotSlot, Ideal, Interval, Latency,
        LongestRecovery, Losses, Machine, MergedRecord, Outcome, PartRecord, PhaseRecord,
        ReadBackRecord, Reads, Recording, RecoveryRecord, Repetition, SCHEMA, Sample, Server,
        SlotsRecord, SurvivalRecord, VariantRecord, Verdict, Verified,
    };
    #[doc(hidden)]
    pub use crate::released::old_paths::in_recording_model::*;
}

#[doc(hidden)]
pub mod packed_columns {
    pub use crate::model::recording::packed_columns::{
        Damaged, pack_bits, pack_numbers, unpack_bits, unpack_numbers,
    };
}

/// Reads `recording.json` and reports where it is invalid.
pub mod read {
    pub use crate::model::recording::read::{ReadError, SIZE_MAX_BYTES, parse, read};
}

/// Writes the result files of a run. Each file is either complete or missing, even if the process is killed.
pub mod write {
    pub use crate::model::recording::write::{
        GATE_FILE, RECORDING_FILE, Saved, WriteError, folder_for, remove_abandoned, save,
        write_file, write_recording,
    };
    pub use crate::output::tables::write_tables;
}
