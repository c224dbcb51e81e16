//! Connects to external servers and protects their data.
//!
//! On an external server, a run writes only keys with the workload's own prefix, and other plans are refused. FLUSHDB
//! and CONFIG SET need a permission in the workload, and changes by CONFIG SET are undone at the end.

use std::net::SocketAddr;

use super::admin_connection::{Control, at_once};
use super::cluster_faults::{ClusterControl, Layout, layout_of};
use super::error::TargetError;
use super::other_keys::{self, Own};
use super::sentinel::SentinelClient;
use super::{cluster, held_leases, shard_map};
use cachebench_loadgen::resp::value::Value;
use cachebench_loadgen::server_address::{LoginCommand, Peer};
use cachebench_loadgen::tls::Connector;
use cachebench_loadgen::{Access, LoadError, StopFlag, name_lookup};
use cachebench_model::plan::{
    Address, Capacity, Endpoint, Plan, Protocol, ReadFrom, Servers, Timeouts, Tls,
};
use cachebench_workload::permission::{WITHOUT_CONFIG, unknown_commands};

/// The number of further connections that must reach the same keys. A balancer may send several in a row to one server.
const CONNECTIONS_COMPARED: usize = 4;

/// An external server, with its address and login settings.
#[derive(Debug)]
pub(super) struct ExternalServer {
    access: Access,
    /// Applies cluster events, such as failovers, to the nodes of a cluster; `None` for a single server.
    hand: Option<ClusterControl>,
}

impl ExternalServer {
    /// Connects to the server within the time limits of the plan, without changing anything on it.
    pub(super) fn take(
        endpoint: &Endpoint,
        timeouts: &Timeouts,
        interrupt: &StopFlag,
    ) -> Result<(Self, Control), TargetError> {
        let (access, control, layout) = reach(endpoint, timeouts, interrupt)?;
        let hand = layout.map(|layout| ClusterControl {
            layout,
            login: migrate_login(endpoint),
            sentinels: access.sentinels().map(|_| endpoint.clone()),
            ..ClusterControl::of(&access)
        });
        Ok((Self { access, hand }, control))
    }

    pub(super) fn access(&self) -> &Access {
        &self.access
    }

    pub(super) fn cluster_control(&self) -> Option<ClusterControl> {
        self.hand.clone()
    }
}

/// Returns an error if `plan` contains administrative commands of server modules. cachebench does not know these
/// commands, so COMMAND INFO asks the server about them.
pub(super) fn check_module_commands(
    control: &mut Control,
    endpoint: &Endpoint,
    plan: &Plan,
) -> Result<(), TargetError> {
    for command in unknown_commands(plan) {
        let told: Value = control.ask(&["COMMAND", "INFO", command])?;
        let marks = ["admin", "@admin", "@dangerous"];
        if has_any(&told, &marks) {
            return Err(TargetError::NotAllowed(format!(
                "{endpoint} reports that `{command}` is an administrative command; cachebench never sends these to external \
                 servers; remove the command, or use a server that cachebench starts (--target spawn:PROGRAM)"
            )));
        }
    }
    Ok(())
}

/// Whether a server's reply, or any element of it, equals one of `texts`.
fn has_any(reply: &Value, texts: &[&str]) -> bool {
    match reply {
        Value::List(list) => list.iter().any(|one| has_any(one, texts)),
        reply => reply.text().is_some_and(|text| texts.contains(&text)),
    }
}

/// Returns an error if `plan` changes directives, and the server has no CONFIG or only that of a hosted service.
pub(super) fn check_config(
    control: &mut Control,
    endpoint: &Endpoint,
    plan: &Plan,
) -> Result<(), TargetError> {
    if !plan.sets_directives() {
        return Ok(());
    }
    let why = match control.configuration("maxmemory") {
        Ok(told) if told.is_empty() && plan.capacity != Capacity::AsConfigured => {
            "CONFIG GET lacks `maxmemory`".to_owned()
        }
        Err(TargetError::Command { reply, .. }) if !reply.starts_with("NOPERM") => {
            format!("CONFIG GET failed: {}", reply.trim())
        }
        Ok(_) | Err(TargetError::Command { .. }) => return Ok(()),
        Err(error) => return Err(error),
    };
    Err(TargetError::NotAllowed(format!(
        "this workload changes directives, but {endpoint} does not let clients do that ({why}). {WITHOUT_CONFIG}"
    )))
}

/// Whether a directive of `plan` could make the server evict keys, or evict other keys than before. Such directives
/// also affect keys in other databases.
fn may_make_evict(plan: &Plan, control: &mut Control) -> Result<bool, TargetError> {
    let mut names = plan.directives.iter().map(|directive| &directive.name);
    if plan.capacity != Capacity::AsConfigured || names.clone().any(|name| name == "maxmemory") {
        return Ok(true);
    }
    // Without a memory limit, `maxmemory-policy` has no effect.
    if !names.any(|name| name == "maxmemory-policy") {
        return Ok(false);
    }
    let info = control.sampled_info()?;
    Ok(!info.has_field("maxmemory") || info.count("maxmemory") > 0)
}

/// Returns an error if `plan` changes the memory limit or the eviction policy of a server that may have keys of others.
pub(super) fn check_new_limit(
    (access, control): (&Access, &mut Control),
    endpoint: &Endpoint,
    plan: &Plan,
) -> Result<(), TargetError> {
    if !may_make_evict(plan, control)? {
        return Ok(());
    }
    let info = control.info()?;
    let others = match info.reports_keys() {
        true => other_keys::count((access, control), (&info, true), &Own::of(plan, endpoint))?,
        false => None,
    };
    Err(TargetError::NotAllowed(match others {
        Some(0) => return Ok(()),
        Some(others) => format!(
            "{endpoint} contains {others} keys that cachebench has not written, and the memory limit of this workload could evict them: \
             use an empty server, or remove `capacity` and the directives `maxmemory` and `maxmemory-policy`, also from `compare`"
        ),
        None => format!(
            "{endpoint} does not report its number of keys (INFO), and a memory limit could evict keys of other clients: remove \
             `capacity` and the directives `maxmemory` and `maxmemory-policy`, or allow this user to send INFO (ACL SETUSER USER +info)"
        ),
    }))
}

/// Returns an error if a further connection reaches another master that does not have the same keys, as behind a load balancer. The
/// checks for the keys of others and the cleanup would see only one of them. `lease` is the key with which the run has reserved the server.
pub(super) fn check_one_server(
    control: &mut Control,
    access: &Access,
    endpoint: &Endpoint,
    lease: &str,
) -> Result<(), TargetError> {
    let master_id = |control: &mut Control| {
        let info = control.info().ok()?;
        let is_master = info.text("role") == "master" && !info.is_cluster_node();
        info.process().filter(|_| is_master)
    };
    if access.cluster.is_some() || held_leases::count_on(&access.peer, endpoint.database) == 0 {
        return Ok(());
    }
    // memcached has no unique id, and its proxies have none at all.
    let (id, is_memcached) = (master_id(control), access.wire().is_memcached());
    // A proxy that shards the keys may pass INFO on to any of its servers, but shows the same keys to all clients.
    let lacks_lease =
        |control: &mut Control| matches!(control.ask::<u64>(&["EXISTS", lease]), Ok(0));
    let count = if id.is_some() || is_memcached {
        CONNECTIONS_COMPARED
    } else {
        0
    };
    // They stay open together, because a balancer may choose the server with the fewest connections.
    let opened = at_once(&vec![access.clone(); count], |access| {
        let mut other = Control::open(access).ok()?;
        let other_id = id.as_ref().and_then(|_| master_id(&mut other));
        let is_other = other_id.is_some() && other_id != id;
        Some((other, is_other))
    });
    let mut others: Vec<_> = opened.into_iter().flatten().collect();
    if !is_memcached && others.iter().all(|(_, is_other)| !is_other) {
        return Ok(());
    }
    let first = lacks_lease(control);
    let seconds: Vec<_> = others
        .iter_mut()
        .map(|(other, is_other)| (lacks_lease(other), *is_other))
        .collect();
    // The first connection reads the lease key again, so that its eviction between two reads is not taken for a second server.
    let again = lacks_lease(control);
    let is_apart = |(second, is_other)| {
        if is_other {
            first || second
        } else {
            is_memcached && first == again && first != second
        }
    };
    if !seconds.into_iter().any(is_apart) {
        return Ok(());
    }
    let example = if is_memcached {
        "memcached://a:11211,b:11211"
    } else {
        "redis://a:6379,b:6379"
    };
    Err(TargetError::NotAllowed(format!(
        "two connections to {endpoint} have reached different servers that do not share their keys, so cachebench could neither find \
         its keys nor delete them; write the address of one server, or those of all, as in {example}"
    )))
}

/// Checks that the server's `maxclients` allows this many `clients` in addition to those already connected.
pub(super) fn check_maxclients(
    control: &mut Control,
    endpoint: &Endpoint,
    clients: u64,
) -> Result<(), TargetError> {
    let info = control.info()?;
    let (most, connected) = (info.count("maxclients"), info.count("connected_clients"));
    // Some servers do not report `maxclients`.
    if most == 0 || connected + clients < most {
        return Ok(());
    }
    Err(TargetError::NotAllowed(format!(
        "{endpoint} accepts {most} clients and already has {connected}, but this workload needs {clients} connections and two \
         more for monitoring: use fewer clients with --clients N, or raise the server's maxclients"
    )))
}

/// Opens an administrative connection to a running server, without changing anything on it. Of sharded servers, that is the first one,
/// and of Sentinels, their master.
///
/// # Errors
///
/// When the server cannot be reached or refuses the connection.
pub fn connect(endpoint: &Endpoint) -> Result<(Access, Control), TargetError> {
    let reached = reach(endpoint, &Timeouts::default(), &StopFlag::new());
    let (access, control, _) = reached?;
    Ok((
        if access.is_cluster() {
            access
        } else {
            access.alone()
        },
        control,
    ))
}

/// Like [`connect`], for a use that memcached does not support.
pub fn connect_to_redis(endpoint: &Endpoint, what: &str) -> Result<(Access, Control), TargetError> {
    if endpoint.deployment.wire.is_memcached() {
        return Err(TargetError::NotAllowed(format!(
            "{what} needs commands that memcached does not have; write the address of a Redis server instead of {endpoint}"
        )));
    }
    connect(endpoint)
}

/// Opens an administrative connection to each master of the cluster to which `access` belongs.
///
/// # Errors
///
/// When a master cannot be reached or refuses the connection.
pub fn connect_to_masters(
    access: &Access,
    control: &mut Control,
) -> Result<Vec<(Access, Control)>, TargetError> {
    let open = |peer| {
        let access = access.at(peer);
        let control = cluster::open_announced(&access)?;
        Ok((access, control))
    };
    let masters = cluster::masters(&access.peer, control)?;
    masters.into_iter().map(open).collect()
}

/// Connects to the first address of an endpoint that answers, because a host name may have several addresses. For a
/// cluster, also reads the topology.
pub(super) fn reach(
    endpoint: &Endpoint,
    timeouts: &Timeouts,
    interrupt: &StopFlag,
) -> Result<(Access, Control, Option<Layout>), TargetError> {
    let several = match (
        endpoint.deployment.servers.clone(),
        SentinelClient::of(endpoint, timeouts.connect),
    ) {
        (Servers::Sharded(sharding), _) => {
            Some(shard_map::reach(endpoint, sharding, timeouts, interrupt)?)
        }
        (_, client) => client
            .map(|client| client.reach(timeouts, interrupt))
            .transpose()?,
    };
    if let Some((access, control)) = several {
        let layout = layout_of(&access, &[]);
        return Ok((access, control, Some(layout)));
    }
    let address = endpoint.address.clone();
    let (peer, host) = match &address {
        Address::Unix(path) => (Peer::Unix(path.clone()), ""),
        Address::Tcp { host, port } => (Peer::announced(host, *port), host.as_str()),
    };
    let tls = match &endpoint.tls {
        Tls::Off => None,
        Tls::On(settings) => Some(Connector::new(settings, host)?),
    };
    let mut failure = None;
    for address in resolve(&peer)? {
        if let (Peer::Named { host, .. }, Some(address)) = (&peer, address) {
            name_lookup::prefer(host, address);
        }
        let mut access = Access {
            peer: peer.clone(),
            tls: tls.clone(),
            login_commands: login_commands(endpoint),
            timeout: timeouts.connect,
            is_ours: false,
            cluster: None,
            read_from: ReadFrom::Masters,
            library: None,
            allowances: Default::default(),
        }
        .with_wire(endpoint.deployment.wire);
        match Control::open(&access) {
            Ok(mut control) => {
                let patience = timeouts.unreachable;
                let mut learn =
                    || cluster::read_topology(&mut access, &mut control, patience, interrupt);
                let layout = endpoint.cluster.then(&mut learn).transpose()?;
                return Ok((access, control, layout));
            }
            Err(error @ TargetError::Drive(LoadError::Connect { .. } | LoadError::Slow { .. })) => {
                failure.get_or_insert(error);
            }
            Err(error) => return Err(error),
        }
    }
    Err(failure.unwrap_or_else(|| unknown_host(host, std::io::ErrorKind::NotFound.into())))
}

/// Like [`reach`], for a first look at a server that may be full. The first CLIENT SETNAME makes Redis allocate a latency histogram, for
/// which it would evict keys even if the run is refused.
pub(super) fn reach_unnamed(
    endpoint: &Endpoint,
    timeouts: &Timeouts,
    interrupt: &StopFlag,
) -> Result<(Access, Control, Option<Layout>), TargetError> {
    let unnamed = Endpoint {
        client_name: String::new(),
        ..endpoint.clone()
    };
    reach(&unnamed, timeouts, interrupt)
}

/// Returns the addresses of a host name, or one empty entry for any other `peer`.
fn resolve(peer: &Peer) -> Result<Vec<Option<SocketAddr>>, TargetError> {
    let Peer::Named { host, port } = peer else {
        return Ok(vec![None]);
    };
    let addresses =
        name_lookup::addresses(host, *port).map_err(|error| unknown_host(host, error))?;
    Ok(addresses.into_iter().map(Some).collect())
}

fn unknown_host(host: &str, source: std::io::Error) -> TargetError {
    TargetError::Host {
        host: host.to_owned(),
        source,
    }
}

/// Returns the authentication options of MIGRATE, with which one cluster node logs in to another.
fn migrate_login(endpoint: &Endpoint) -> Vec<String> {
    let words = match (endpoint.user.as_str(), endpoint.password.as_str()) {
        (_, "") => vec![],
        ("", password) => vec!["AUTH", password],
        (user, password) => vec!["AUTH2", user, password],
    };
    words.into_iter().map(str::to_owned).collect()
}

/// Returns the commands that every connection to the endpoint must send first, such as HELLO and SELECT.
fn login_commands(endpoint: &Endpoint) -> Vec<LoginCommand> {
    let (user, password) = (endpoint.user.as_str(), endpoint.password.as_str());
    let login = match (user, password) {
        ("", "") => Vec::new(),
        ("", password) => vec!["default", password],
        (user, password) => vec![user, password],
    };
    let mut login_commands = Vec::new();
    match endpoint.protocol {
        Protocol::Resp3 if login.is_empty() => {
            login_commands.push(LoginCommand::required(&["HELLO", "3"]))
        }
        Protocol::Resp3 => {
            let words: Vec<_> = ["HELLO", "3", "AUTH"].into_iter().chain(login).collect();
            login_commands.push(LoginCommand::required(&words));
        }
        Protocol::Resp2 if login.is_empty() => {}
        // Servers before Redis 6 have no user names, and AUTH accepts only the password.
        Protocol::Resp2 if user.is_empty() => {
            login_commands.push(LoginCommand::required(&["AUTH", password]))
        }
        Protocol::Resp2 => login_commands.push(LoginCommand::required(&["AUTH", user, password])),
    }
    if endpoint.database > 0 {
        login_commands.push(LoginCommand::required(&[
            "SELECT",
            &endpoint.database.to_string(),
        ]));
    }
    if !endpoint.client_name.is_empty() {
        login_commands.push(LoginCommand::optional(&[
            "CLIENT",
            "SETNAME",
            &endpoint.client_name,
        ]));
    }
    login_commands
}
