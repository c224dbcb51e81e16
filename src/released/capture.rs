//! The released items of `cachebench::capture`.

pub use cachebench_capture::CaptureError;

pub mod key_pattern {
    pub use cachebench_traces::key_pattern::patterns;
}

pub mod key_sizes {
    pub use cachebench_capture::key_sizes::KeySizes;
}

pub mod monitor {
    use std::io::Write;
    use std::time::Duration;

    use crate::capture::CaptureError;
    use crate::runner::StopFlag;
    use crate::workload::plan::Endpoint;

    use cachebench_capture::monitor::Reduction;
    use cachebench_traces::reduce::{Hashing, KeyedHash, NameHasher};

    pub use cachebench_capture::monitor::Recorded;

    pub fn record(
        endpoint: &Endpoint,
        length: Duration,
        interrupt: &StopFlag,
        file: &mut dyn Write,
    ) -> Result<Recorded, CaptureError> {
        let hash = KeyedHash::random().map_err(CaptureError::File)?;
        let reduction = &mut Reduction::new(&NameHasher::new(hash, Hashing::Nothing), 0);
        cachebench_capture::monitor::record(
            &endpoint.into(),
            length,
            interrupt,
            file,
            reduction,
            |_| (),
        )
        .map(|(recorded, _)| recorded)
    }
}

pub mod rdb {
    pub use cachebench_capture::rdb::{RdbError, key_sample, key_sizes};
}

pub mod server {

    use crate::capture::CaptureError;
    use crate::runner::StopFlag;
    use crate::sizing::key_sample::KeySample;
    use crate::workload::plan::Endpoint;

    pub use cachebench_capture::server::Pace;

    pub fn capture(
        endpoint: &Endpoint,
        pace: Pace,
        interrupt: &StopFlag,
        on_progress: &mut dyn FnMut(usize),
    ) -> Result<KeySample, CaptureError> {
        cachebench_capture::server::capture(&endpoint.into(), pace, interrupt, on_progress)
    }
}
