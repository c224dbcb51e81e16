//! A model of the keys of a cache, and how it is fitted to what logs and samples show.
//!
//! The keys of each pattern fall into classes with fixed rates of touches and deaths ([`Pattern`]). Everything that can be
//! observed is linear in the numbers of keys in the classes ([`effects`], [`rows`]), so only these numbers are fitted
//! ([`fit`]). Many [`members`] are fitted at once to randomly changed observations, and their spread is the uncertainty.
//! They share one curve of the [`day`], which is corrected between fits ([`day_fit`]).

pub mod bisection;
pub mod day;
pub mod day_fit;
pub mod effects;
pub mod expired;
pub mod fit;
pub mod grid;
pub mod history;
pub mod key_growth;
mod least_squares;
pub mod members;
pub mod policy;
mod population;
pub mod rows;
pub mod scaled_traffic;
mod sequence;
mod start;

pub use population::{Class, Commands, Model, Pattern, Shape, Usage};
