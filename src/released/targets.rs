//! The released items of `cachebench::targets`.

pub use crate::load::targets::{
    ClusterControl, Control, Info, LocalMeetingServer, Reservation, Room, RunningTarget,
    ServerSwitch, TargetError, Wait, Watch, Watched, left_behind, name, permit, product, reserve,
    restore_all, try_directive,
};

pub mod admin_connection {
    pub use crate::load::targets::admin_connection::{Control, Info};
}

pub mod calibrate_maxmemory {
    pub use crate::load::targets::calibrate_maxmemory::{
        Calibration, TraceKeys, calibrate, directives,
    };
}

pub mod external {
    pub use crate::load::targets::external::{connect, connect_to_masters};
}

pub mod memory_overhead {
    pub use crate::load::targets::memory_overhead::MemoryOverhead;
}
