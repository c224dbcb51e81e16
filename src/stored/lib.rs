//! The file `recording.json`. It has the model's own types, and files of earlier versions are migrated when they are read.

mod derived;
mod json;
mod labels;
pub mod read;
pub mod recording;
mod unknown_fields;
mod v1;
mod v2;
