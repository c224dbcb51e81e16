//! Finds the servers that the clients of a cache talk to: its masters, and their replicas, which may serve reads.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use super::CaptureError;
use cachebench_loadgen::Access;
use cachebench_model::plan::Endpoint;
use cachebench_targets::{BufferAllowance, Control, Info, TargetError, external, replication};

/// The time limit for a replica. Hosted services announce addresses of their own network, to which nothing answers from outside.
const REPLICA_TIMEOUT: Duration = Duration::from_secs(2);

pub struct Server {
    pub(super) access: Access,
    /// For a replica, the index of its master.
    pub master: Option<usize>,
    /// Whether a log has changed its traffic since the sampler began to measure rates.
    pub(super) is_disturbed: AtomicBool,
    own_commands: AtomicU64,
    own_bytes: Arc<AtomicU64>,
}

impl Server {
    pub(super) fn new(access: Access, master: Option<usize>) -> Self {
        Self {
            access,
            master,
            is_disturbed: AtomicBool::new(false),
            own_commands: AtomicU64::new(0),
            own_bytes: Arc::default(),
        }
    }

    pub(super) fn name(&self) -> String {
        self.access.peer.to_string()
    }

    /// Opens a connection whose bytes count as those of the capture.
    pub(super) fn connect(&self) -> Result<Control, TargetError> {
        let control = Control::open(&self.access)?.counting(Arc::clone(&self.own_bytes));
        Ok(match self.master {
            Some(_) => control.with_reply_limit(REPLICA_TIMEOUT),
            None => control,
        })
    }

    /// Counts bytes that the capture has put on the network. Returns their number so far.
    pub(super) fn count_own_bytes(&self, bytes: usize) -> u64 {
        let bytes = bytes as u64;
        self.own_bytes.fetch_add(bytes, Ordering::Relaxed) + bytes
    }

    /// Counts commands of the capture, which are no traffic. Returns their number so far.
    pub(super) fn count_own(&self, commands: usize) -> u64 {
        let commands = commands as u64;
        self.own_commands.fetch_add(commands, Ordering::Relaxed) + commands
    }
}

pub struct Topology {
    /// The masters come first.
    pub servers: Vec<Server>,
    /// The replicas that cannot be captured, each with the reason.
    pub unreached: Vec<String>,
    /// A master that cannot evict and is so full that even the sampling can make it refuse writes.
    pub nearly_full: Option<String>,
}

impl Topology {
    pub fn of(endpoint: &Endpoint) -> Result<Self, CaptureError> {
        Self::around(
            endpoint,
            external::connect_to_redis(endpoint, "`cachebench capture`")?,
        )
    }

    /// Finds the servers again. If `endpoint` is gone or has become a replica, one of the known servers may be the master now.
    pub(super) fn after_failure(&self, endpoint: &Endpoint) -> Result<Self, CaptureError> {
        let is_master = |control: &mut Control| {
            control
                .info()
                .is_ok_and(|info| info.text("role") != "slave")
        };
        let mut given = external::connect(endpoint);
        if !given.as_mut().is_ok_and(|(_, control)| is_master(control))
            && endpoint.each_server().len() == 1
        {
            for Server { access, .. } in &self.servers {
                if let Ok(mut control) = Control::open(access)
                    && is_master(&mut control)
                {
                    return Self::around(endpoint, (access.clone(), control));
                }
            }
        }
        Self::around(endpoint, given?)
    }

    fn around(
        endpoint: &Endpoint,
        (access, mut control): (Access, Control),
    ) -> Result<Self, CaptureError> {
        let masters = if control.info()?.is_cluster_node() {
            external::connect_to_masters(&access, &mut control)?
        } else {
            let mut masters = vec![(access, control)];
            for shard in endpoint.each_server().iter().skip(1) {
                masters.push(external::connect(shard)?);
            }
            masters
        };
        let (mut servers, mut infos, mut unreached) = (Vec::new(), Vec::new(), Vec::new());
        for (access, mut control) in masters {
            infos.push(control.info()?);
            servers.push(Server::new(access, None));
        }
        // The list grows meanwhile, because a replica can have replicas too.
        let mut index = 0;
        while let Some((server, info)) = servers.get(index).zip(infos.get(index)) {
            let master = server.master.or(Some(index));
            for replica in replicas(&server.access, info) {
                match replica {
                    Ok((access, _))
                        if servers.iter().any(|known| known.access.peer == access.peer) =>
                    {
                        unreached.push(format!(
                            "{} (two servers announce this address)",
                            access.peer
                        ));
                    }
                    Ok((access, info)) => {
                        servers.push(Server::new(access, master));
                        infos.push(info);
                    }
                    Err(why) => unreached.push(why),
                }
            }
            index += 1;
        }
        let mut all = servers.iter().zip(&infos);
        let nearly_full = all
            .find(|(_, info)| BufferAllowance::of(info, None).bytes() == 0)
            .map(|(server, _)| server.name());
        Ok(Self {
            servers,
            unreached,
            nearly_full,
        })
    }

    /// Whether the rates of the sample include a time in which a log did harm.
    pub fn is_disturbed(&self) -> bool {
        self.servers
            .iter()
            .any(|server| server.is_disturbed.load(Ordering::Relaxed))
    }

    pub(super) fn forget_disturbance(&self) {
        for server in &self.servers {
            server.is_disturbed.store(false, Ordering::Relaxed);
        }
    }

    pub fn masters(&self) -> usize {
        self.servers
            .partition_point(|server| server.master.is_none())
    }
}

/// Connects to each replica of the server that has replied with `info`.
fn replicas(master: &Access, info: &Info) -> Vec<Result<(Access, Info), String>> {
    let reach = |peer| {
        let access = Access {
            peer,
            timeout: REPLICA_TIMEOUT,
            ..master.alone()
        };
        let why = match Control::open(&access).and_then(|mut control| control.info()) {
            Ok(own) if is_replica_of(&own, info) => return Ok((access, own)),
            Ok(_) => "from here, this address leads to another server".to_owned(),
            Err(error) => without_advice(&error),
        };
        Err(format!("{} ({why})", access.peer))
    };
    let mut all = Vec::from_iter(replication::replicas(info).into_iter().map(reach));
    if info.count("connected_slaves") > all.len() as u64 {
        all.push(Err(format!(
            "one of {} (INFO lists no address that is online)",
            master.peer
        )));
    }
    all
}

fn is_replica_of(replica: &Info, master: &Info) -> bool {
    replica.text("role") != "master"
        && replica.text("master_replid") == master.text("master_replid")
}

/// The advice in an error is meant for an address that the user has typed.
pub(super) fn without_advice(error: &dyn std::error::Error) -> String {
    let text = error.to_string();
    text.split("; ").next().unwrap_or_default().to_owned()
}
