//! What a report says, apart from its format: a [`Document`] is a list of [`Section`]s with sentences and tables. There is one
//! renderer for each format, and only the renderers escape text.
//!
//! The terminal gets a summary, and *pages* (HTML and Markdown) get everything. So words, columns and blocks can be marked as a
//! *detail*, which only pages show, or as *brief*, which stands for details in the terminal. Without `--verbose`, [`one_screen`]
//! chooses from that summary.

pub(crate) mod html;
mod mark;
pub mod markdown;
mod model;
pub mod one_screen;
mod outline;
pub(crate) mod picture;
mod table;
pub mod terminal;
#[cfg(test)]
mod tests;
mod text;

pub use mark::Mark;
pub(crate) use model::Check;
pub(crate) use model::{Block, Section, Tile, Tone};
pub use model::{Document, Notice};
pub(crate) use table::{Cell, Column, RowStyle, TableOf};
pub use text::Text;
pub(crate) use text::{
    MISSING, as_code, brief, detail, either, literal, prose, quoted, strong, time,
};
