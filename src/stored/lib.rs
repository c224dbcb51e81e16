//! The forms in which files keep plans and recordings, and the code that reads and writes them. Only this folder knows what the notes of
//! a stored plan, the entries of `reads_by_space` and the sentences of old warnings mean.

pub(crate) mod convert;
pub(crate) mod records;
pub(crate) mod entries;
pub(crate) mod own_files;
pub(crate) mod plan;
pub(crate) mod read;
pub(crate) mod recording;
pub(crate) mod warnings;
pub(crate) mod write;
