//! Asks Sentinels for a master and its replicas, and follows failovers, as Redis's specification for Sentinel clients describes it:
//! the first Sentinel that knows the name is asked, and the server that it names must confirm with ROLE that it is a master.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::thread;
use std::time::{Duration, Instant};

use super::admin_connection::{Control, Info};
use super::error::{TargetError, pause, start_thread};
use super::external;
use cachebench_loadgen::cluster::Map;
use cachebench_loadgen::resp::value::Value;
use cachebench_loadgen::server_address::Peer;
use cachebench_loadgen::{Access, LoadError, StopFlag};
use cachebench_model::plan::{
    ADDRESSES_MAX, Address, Endpoint, Protocol, Sentinels, Servers, Timeouts, host_with_port,
};

/// Time between two queries for the master. It is also the most that cachebench adds to a measured recovery.
const LOOK_EVERY: Duration = Duration::from_millis(50);
/// The replicas and the other Sentinels are asked for with every this many queries for the master.
const LOOKS_PER_LIST: u32 = 20;
/// During a run, the next Sentinel is asked after this time without a reply.
const REPLY: Duration = Duration::from_secs(1);
/// The default of `down-after-milliseconds`.
const DOWN_AFTER: Duration = Duration::from_secs(30);

/// The fields that a Sentinel reports about a server or another Sentinel.
pub(super) type Fields = BTreeMap<String, String>;

/// Asks the Sentinels of one master.
#[derive(Debug)]
pub(super) struct SentinelClient {
    endpoint: Endpoint,
    sentinels: Sentinels,
    /// The addresses of the Sentinels. The one that has answered last is the first.
    addresses: Vec<Address>,
    /// The time limit for connecting to one Sentinel, and for its replies.
    limit: Duration,
    connection: Option<Control>,
}

impl SentinelClient {
    /// Returns `None` unless `endpoint` names Sentinels. They share the time limit `connect`.
    pub(super) fn of(endpoint: &Endpoint, connect: Duration) -> Option<Self> {
        let Servers::Sentinel(sentinels) = endpoint.deployment.servers.clone() else {
            return None;
        };
        let addresses = endpoint.addresses();
        Some(Self {
            endpoint: endpoint.clone(),
            sentinels,
            limit: connect / addresses.len().max(1) as u32,
            addresses,
            connection: None,
        })
    }

    /// Connects to the master, and starts a thread that follows failovers as long as the result is used.
    pub(super) fn reach(
        mut self,
        timeouts: &Timeouts,
        interrupt: &StopFlag,
    ) -> Result<(Access, Control), TargetError> {
        let deadline = Instant::now() + timeouts.connect;
        let mut access = loop {
            let master = self.master()?;
            let left = deadline.saturating_duration_since(Instant::now());
            match self.confirmed(master, left.max(self.limit.min(REPLY))) {
                Ok(access) => break access,
                // During a failover, the Sentinels name the old master for a moment.
                Err(TargetError::NotAllowed(_))
                    if left > 2 * LOOK_EVERY && Instant::now() < deadline =>
                {
                    pause(interrupt, LOOK_EVERY)?;
                    self.ask_next();
                }
                Err(error) => return Err(error),
            }
        };
        access.timeout = timeouts.connect;
        let patience = self.down_after() + timeouts.unreachable;
        let mut name = self.endpoint.clone();
        name.database = 0;
        let map = Arc::new(Map::of_master(&access.peer, patience).with_sentinels(name.to_string()));
        self.update_lists(&map, &access.peer);
        let (weak, login) = (Arc::downgrade(&map), access.clone());
        self.limit = timeouts.connect.min(REPLY);
        self.connection = None;
        start_thread("sentinel", move || self.follow(&weak, &login))?;
        access.cluster = Some(map);
        let control = Control::open(&access)?;
        Ok((access, control))
    }

    /// Connects to the server at `address`, which the Sentinels have named, and checks that it is a master.
    fn confirmed(&self, address: Address, limit: Duration) -> Result<Access, TargetError> {
        let (shown, name) = (host_with_port(&address), &self.sentinels.name);
        let unreachable = |why: String| {
            TargetError::NotAllowed(format!(
                "the Sentinels name {shown} as the master `{name}`, which cannot be reached from here ({why}); if it is down, wait for \
                 the failover. Otherwise let them monitor an address that is reachable from here (sentinel monitor, and \
                 replica-announce-ip on the replicas), or run cachebench in their network"
            ))
        };
        let server = Endpoint {
            cluster: false,
            ..self.endpoint.only(address)
        };
        let (access, mut control) = match connect(&server, limit) {
            Err(
                TargetError::Drive(LoadError::Connect { source, .. })
                | TargetError::Host { source, .. },
            ) => {
                return Err(unreachable(source.to_string()));
            }
            Err(TargetError::Drive(LoadError::Slow { .. })) => {
                return Err(unreachable("no answer".to_owned()));
            }
            reached => reached?,
        };
        match is_master(&mut control)? {
            true => Ok(access),
            false => Err(TargetError::NotAllowed(format!(
                "the Sentinels name {shown} as the master `{name}`, but it is a replica; wait until the failover has ended, or check \
                 the Sentinels with SENTINEL MASTER {name}"
            ))),
        }
    }

    /// Returns the address of the master from the first Sentinel that knows it.
    pub(super) fn master(&mut self) -> Result<Address, TargetError> {
        let mut failure: Option<TargetError> = None;
        for _ in 0..self.addresses.len() {
            match self.ask_for_master() {
                Ok(master) => return Ok(master),
                // A Sentinel that has answered says more about the mistake than one that is down.
                Err(error) if failure.as_ref().is_none_or(is_down) && !is_down(&error) => {
                    failure = Some(error)
                }
                Err(error) => drop(failure.get_or_insert(error)),
            }
            self.ask_next();
        }
        Err(match failure.unwrap_or(TargetError::NoMasters) {
            TargetError::Drive(LoadError::Connect { peer, source }) => {
                let why = format!("{source}, and no Sentinel of {} answers", self.endpoint);
                let source = std::io::Error::new(source.kind(), why);
                LoadError::Connect { peer, source }.into()
            }
            other => other,
        })
    }

    fn ask_next(&mut self) {
        self.connection = None;
        self.addresses.rotate_left(1);
    }

    fn ask_for_master(&mut self) -> Result<Address, TargetError> {
        let name = self.sentinels.name.clone();
        let shown = self
            .addresses
            .first()
            .map(host_with_port)
            .unwrap_or_default();
        let control = self.connection()?;
        let told = match control.ask::<Value>(&["SENTINEL", "get-master-addr-by-name", &name]) {
            Err(TargetError::Command { reply, .. }) if reply.starts_with("ERR unknown") => {
                return Err(TargetError::NotAllowed(format!(
                    "{shown} is not a Sentinel; write the address of one, whose port is usually 26379, or write redis://{shown}"
                )));
            }
            answer => answer?,
        };
        if let Value::List(words) = &told
            && let [host, port] = words.as_slice()
            && let Some(master) = address(host.text(), port.text())
        {
            return Ok(master);
        }
        let known = match monitored(&control.info()?).as_slice() {
            [] => "no master; add one with SENTINEL MONITOR".to_owned(),
            names => format!(
                "`{}`; write one of these names after the hosts",
                names.join("`, `")
            ),
        };
        Err(TargetError::NotAllowed(format!(
            "the Sentinel {shown} knows no master `{name}`. It monitors {known}"
        )))
    }

    fn connection(&mut self) -> Result<&mut Control, TargetError> {
        let control = match self.connection.take() {
            Some(control) => control,
            None => self.open()?,
        };
        Ok(self.connection.insert(control))
    }

    /// Connects to the first Sentinel. Without a password of its own, it gets that of the master only if it needs one.
    fn open(&self) -> Result<Control, TargetError> {
        let address = self.addresses.first().ok_or(TargetError::NoMasters)?;
        let log_in = |user: &str, password: &str| {
            let sentinel = Endpoint {
                user: user.to_owned(),
                password: password.to_owned(),
                tls: self.endpoint.tls.clone(),
                protocol: Protocol::Resp2,
                client_name: self.endpoint.client_name.clone(),
                ..Endpoint::at(address.clone())
            };
            connect(&sentinel, self.limit).map(|(_, control)| control)
        };
        let Sentinels { user, password, .. } = &self.sentinels;
        let is_refused = |result: &Result<_, _>| {
            matches!(result, Err(TargetError::Drive(LoadError::Refused { .. })))
        };
        let mut result = log_in(if password.is_empty() { "" } else { user }, password);
        if is_refused(&result) && password.is_empty() && !self.endpoint.password.is_empty() {
            let user = if user.is_empty() {
                &self.endpoint.user
            } else {
                user
            };
            result = log_in(user, &self.endpoint.password);
        }
        match result {
            Err(TargetError::Drive(LoadError::Refused { peer, why })) => {
                let why = format!(
                    "{why}; if the Sentinels have a login of their own, add ?sentinel_password=PASSWORD to the address, and &sentinel_username=USER for an ACL user"
                );
                Err(LoadError::Refused { peer, why }.into())
            }
            result => result,
        }
    }

    /// Returns what the first Sentinel reports about the `replicas` or `sentinels` of the master. It is empty if that fails.
    pub(super) fn list(&mut self, what: &str) -> Vec<Fields> {
        let name = self.sentinels.name.clone();
        let told = self
            .connection()
            .and_then(|control| control.ask(&["SENTINEL", what, &name]));
        told.unwrap_or_default()
    }

    /// Returns the replicas that the first Sentinel can reach, and that are connected to their master.
    pub(super) fn healthy_replicas(&mut self) -> Vec<Peer> {
        let is_healthy = |fields: &&Fields| {
            let has = |name: &str, value: &str| fields.get(name).is_some_and(|one| one == value);
            has("flags", "slave") && has("master-link-status", "ok")
        };
        let replicas = self.list("replicas");
        let addresses = replicas.iter().filter(is_healthy).filter_map(address_in);
        let mut replicas: Vec<Peer> = addresses.filter_map(|address| peer(&address)).collect();
        replicas.sort();
        replicas
    }

    /// Returns all replicas that the Sentinels know. An old master is among them before they have reconfigured it.
    pub(super) fn all_replicas(&mut self) -> Vec<Peer> {
        // This moves on to a Sentinel that answers.
        let _ = self.master();
        let replicas = self.list("replicas");
        let addresses = replicas.iter().filter_map(address_in);
        addresses.filter_map(|address| peer(&address)).collect()
    }

    /// The time after which the Sentinels take the master as down.
    fn down_after(&mut self) -> Duration {
        let name = self.sentinels.name.clone();
        let told = self
            .connection()
            .and_then(|control| control.ask::<Fields>(&["SENTINEL", "MASTER", &name]));
        let milliseconds = told
            .ok()
            .and_then(|fields| fields.get("down-after-milliseconds")?.parse::<u32>().ok());
        milliseconds.map_or(DOWN_AFTER, |time| Duration::from_millis(time.into()))
    }

    /// Lets the Sentinels promote a replica of their choice.
    pub(super) fn fail_over(&mut self) -> Result<(), TargetError> {
        self.master()?;
        let name = self.sentinels.name.clone();
        self.connection()?.ask(&["SENTINEL", "FAILOVER", &name])
    }

    /// Gives `map` the replicas of `master`, and learns of further Sentinels.
    fn update_lists(&mut self, map: &Map, master: &Peer) {
        let replicas = self
            .healthy_replicas()
            .into_iter()
            .filter(|replica| replica != master);
        map.set_replicas(replicas.map(|replica| (replica, master.clone())));
        for other in self.list("sentinels").iter().filter_map(address_in) {
            if !self.addresses.contains(&other) && self.addresses.len() < ADDRESSES_MAX {
                self.addresses.push(other);
            }
        }
    }

    /// Tells `map` of each new master until the map is dropped. `login` has the settings for connections to servers.
    fn follow(mut self, map: &Weak<Map>, login: &Access) {
        let mut looks = 0;
        while let Some(map) = map.upgrade() {
            let named = self.master().ok().and_then(|address| peer(&address));
            if let Some(peer) = named.filter(|named| Some(named) != map.master().as_ref()) {
                let access = Access {
                    peer,
                    timeout: self.limit,
                    ..login.clone()
                };
                let confirms =
                    |control: Control| is_master(&mut control.with_reply_limit(self.limit));
                match Control::open(&access).and_then(confirms) {
                    Ok(true) => map.change_master(&access.peer),
                    Ok(false) | Err(_) => self.ask_next(),
                }
            }
            looks = (looks + 1) % LOOKS_PER_LIST;
            if let Some(master) = map
                .master()
                .filter(|_| looks == 0 && self.connection.is_some())
            {
                self.update_lists(&map, &master);
            }
            drop(map);
            thread::sleep(LOOK_EVERY);
        }
    }
}

fn connect(server: &Endpoint, limit: Duration) -> Result<(Access, Control), TargetError> {
    let timeouts = Timeouts {
        connect: limit,
        ..Timeouts::default()
    };
    let (access, control, _) = external::reach(server, &timeouts, &StopFlag::new())?;
    Ok((access, control.with_reply_limit(limit)))
}

fn is_down(error: &TargetError) -> bool {
    matches!(
        error,
        TargetError::Drive(LoadError::Connect { .. } | LoadError::Slow { .. })
            | TargetError::Host { .. }
            | TargetError::Gone { .. }
    )
}

/// Whether a server is a master. If the user may send neither ROLE nor INFO, the Sentinels are believed.
pub(super) fn is_master(control: &mut Control) -> Result<bool, TargetError> {
    match control.ask::<Value>(&["ROLE"]) {
        Ok(Value::List(role)) => Ok(role.first().and_then(Value::text) == Some("master")),
        Ok(_) | Err(TargetError::Command { .. }) => Ok(control.info()?.text("role") != "slave"),
        Err(error) => Err(error),
    }
}

/// Returns the names of the masters in the INFO of a Sentinel.
pub(super) fn monitored(info: &Info) -> Vec<String> {
    let lines = (0..).map(|number| info.text(&format!("master{number}")).to_owned());
    let name = |line: String| Some(line.split(',').next()?.strip_prefix("name=")?.to_owned());
    lines.map_while(name).collect()
}

fn address(host: Option<&str>, port: Option<&str>) -> Option<Address> {
    Some(Address::Tcp {
        host: host.filter(|host| !host.contains("://"))?.to_owned(),
        port: port?.parse().ok()?,
    })
}

fn address_in(fields: &Fields) -> Option<Address> {
    let field = |name| fields.get(name).map(String::as_str);
    address(field("ip"), field("port"))
}

fn peer(address: &Address) -> Option<Peer> {
    match address {
        Address::Tcp { host, port } => Some(Peer::announced(host, *port)),
        Address::Unix(_) => None,
    }
}
