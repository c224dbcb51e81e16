//! Each mode follows a setting or names it, and an option without effect gets a warning.

mod agreement;
mod drawn;
mod every_key;
mod options;
mod settings;
