//! The steady state of the variants of a workload: as a result of its own, beside that of a run, and as the end of a warm-up.

mod ages;
pub mod auto_warm_up;
mod caches;
pub mod computed;
#[cfg(test)]
mod tests;
pub mod unsteady;

pub(crate) use caches::is_about_a_change;
pub use caches::{Cache, Caches};
