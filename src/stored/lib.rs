//! The forms in which files and programs keep plans and recordings, and the code that reads them. Only this crate knows what the notes of
//! a stored plan, the entries of `reads_by_space` and the sentences of old warnings mean.

pub mod entries;
pub mod plan;
pub mod read;
pub mod recording;
pub mod warnings;
