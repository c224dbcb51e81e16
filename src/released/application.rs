//! The released items of `cachebench::application`.

pub use crate::load::application::Application;
