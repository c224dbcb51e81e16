//! Asks a cluster again and again during a run. The questions go to the same node as long as it answers, because the views of two
//! nodes can differ for a moment.

use std::time::Duration;

use super::admin_connection::{Control, Info};
use super::error::TargetError;
use cachebench_loadgen::Access;
use cachebench_loadgen::cluster::Map;

/// The next node is asked after this time without a reply.
const REPLY: Duration = Duration::from_secs(1);

/// The connection to one working node of a cluster.
#[derive(Debug)]
pub(super) struct ClusterView {
    /// Login and TLS settings for connections to the nodes.
    access: Access,
    /// The node that answered the last question, with the connection to this node.
    asked: Option<(Access, Control)>,
    /// Index of the node that was asked last. If this node fails, the next one is asked.
    turn: usize,
}

impl ClusterView {
    pub(super) fn of(access: &Access) -> Self {
        Self {
            access: access.alone(),
            asked: None,
            turn: 0,
        }
    }

    /// Calls `question` with a node of `map`. Returns `None` if the node does not answer or reports `cluster_state:fail`. The next call
    /// then asks another one.
    pub(super) fn ask<T>(
        &mut self,
        map: &Map,
        question: impl FnOnce(&Access, &mut Control) -> Result<T, TargetError>,
    ) -> Option<T> {
        let (access, mut control) = self.asked.take().or_else(|| self.next_node(map))?;
        match control.ask::<String>(&["CLUSTER", "INFO"]) {
            Ok(text) if Info::parse(&text).text("cluster_state") == "fail" => return None,
            // The user may lack the permission for CLUSTER INFO.
            Ok(_) | Err(TargetError::Command { .. }) => {}
            Err(_) => return None,
        }
        let answer = question(&access, &mut control).ok()?;
        self.asked = Some((access, control));
        Some(answer)
    }

    fn next_node(&mut self, map: &Map) -> Option<(Access, Control)> {
        let mut peers = map.peers();
        peers.extend(map.replica_list().into_iter().map(|(replica, _)| replica));
        self.turn = (self.turn + 1) % peers.len().max(1);
        let access = Access {
            peer: peers.get(self.turn)?.clone(),
            timeout: self.access.timeout.min(REPLY),
            ..self.access.clone()
        };
        let control = Control::open(&access).ok()?;
        Some((access, control.with_reply_limit(REPLY)))
    }
}
