//! The released items of `cachebench::application`.

pub use cachebench_application::Application;
