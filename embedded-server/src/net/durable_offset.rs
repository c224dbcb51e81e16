//! How much of the replication stream a replica has on its disk. The master needs that for WAITAOF.

use std::collections::VecDeque;

use crate::server::Server;

/// How many points are remembered. They pile up while nothing is forced to the disk, as with `appendfsync no`.
const POINTS_MAX: usize = 1024;

/// Translates the offsets of the append-only file to replication offsets.
#[derive(Default)]
pub(super) struct DurableOffset {
    /// Points in the stream that are not on the disk yet, each as its offset in the file and its replication offset.
    points: VecDeque<(u64, u64)>,
    reached: u64,
}

impl DurableOffset {
    /// Remembers the present point in the stream. Returns the replication offset of the latest such point that is on the disk, or
    /// `None` without an append-only file.
    pub(super) fn update(&mut self, server: &Server) -> Option<u64> {
        let file = &server.append_only;
        if !file.is_on {
            return None;
        }
        if self.points.len() == POINTS_MAX {
            self.points.pop_back();
        }
        self.points
            .push_back((file.appended(), server.replication.offset));
        while let Some(&(in_file, offset)) = self.points.front()
            && file.is_durable(in_file)
        {
            self.reached = offset;
            self.points.pop_front();
        }
        Some(self.reached)
    }
}
