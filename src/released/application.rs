//! The released items of `cachebench::application`.

use std::time::Instant;

use crate::loadgen::{Limits, LoadError, PhaseResult, PhaseTraffic};
use crate::runner::{PhaseProgress, StopFlag};

pub use crate::load::application::Application;

