//! The released items of `cachebench::capture`.

pub use crate::prediction::capture::CaptureError;

pub mod key_pattern {
    pub use crate::requests::key_pattern::patterns;
}

pub mod key_sizes {
    pub use crate::prediction::capture::key_sizes::KeySizes;
}

pub mod monitor {
    pub use crate::prediction::capture::monitor::{Recorded, record};
}

pub mod rdb {
    pub use crate::prediction::capture::rdb::{RdbError, key_sample, key_sizes};
}

pub mod server {
    pub use crate::prediction::capture::server::{Pace, capture};
}
