//! Updates the list of a cluster's replicas during a run. This is necessary because replicas can be added, and a failed
//! master returns as a replica. The list of masters needs no updates, because MOVED redirections report them.

use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Weak};
use std::time::Duration;

use super::cluster;
use super::cluster_view::ClusterView;
use super::error::{TargetError, start_thread};
use cachebench_loadgen::Access;
use cachebench_loadgen::cluster::Map;

/// Time between two updates of the list of replicas. Client libraries take some seconds, but runs are short.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// The thread that updates the list of replicas. The thread ends when this value is dropped.
#[derive(Debug)]
pub(super) struct ReplicaUpdater {
    /// Dropping this sender ends the thread that updates the list of replicas.
    _stop: Sender<()>,
}

impl ReplicaUpdater {
    /// Starts the thread that updates the list of replicas. Returns `None` if the target is a single server.
    pub(super) fn start(access: &Access) -> Result<Option<Self>, TargetError> {
        let Some(map) = access.cluster.as_ref().filter(|map| map.is_cluster()) else {
            return Ok(None);
        };
        let (map, view) = (Arc::downgrade(map), ClusterView::of(access));
        let (stop, stopped) = mpsc::channel();
        start_thread("replicas", move || update(&map, view, &stopped))?;
        Ok(Some(Self { _stop: stop }))
    }
}

fn update(map: &Weak<Map>, mut view: ClusterView, stopped: &Receiver<()>) {
    while stopped.recv_timeout(LOOK_EVERY) == Err(RecvTimeoutError::Timeout) {
        let Some(map) = map.upgrade() else {
            return;
        };
        if let Some(replicas) = view.ask(&map, cluster::replicas) {
            map.set_replicas(replicas);
        }
    }
}
