//! Each mode follows a setting or names it, and an option without effect is an error.

mod drawn;
mod options;
mod settings;
