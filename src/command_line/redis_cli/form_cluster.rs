//! Forms a cluster of new servers with the steps of `redis-cli --cluster create`.

use std::net::{SocketAddr, ToSocketAddrs as _};
use std::ops::Range;
use std::time::{Duration, Instant};

use redis::{Connection, FromRedisValue};

use crate::command_line::terminal;
use cachebench_model::plan::SLOTS;
use cachebench_support::input::BadInput;

/// Minimum number of masters. With fewer, no majority is left when one fails.
const MASTERS_MIN: usize = 3;
/// Time limit for the nodes to find one another, and for the replicas to copy the data of their masters.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The time after which CLUSTER MEET is repeated if the nodes do not all know one another, because a handshake can fail.
const MEET_INTERVAL: Duration = Duration::from_secs(5);
/// Time between two checks of the nodes.
const CHECK_EVERY: Duration = Duration::from_millis(50);

type Connect<'a> = &'a dyn Fn(&str, u16) -> anyhow::Result<Connection>;

struct Node {
    address: SocketAddr,
    connection: Connection,
}

impl Node {
    /// Connects to a server. Nodes of a cluster know one another by IP addresses, so the name `host` is resolved here.
    fn connect(host: &str, port: u16, connect: Connect<'_>) -> anyhow::Result<Self> {
        let host = host.trim_matches(['[', ']']);
        let resolved = (host, port).to_socket_addrs();
        let address = resolved
            .ok()
            .and_then(|mut addresses| addresses.next())
            .ok_or_else(|| anyhow::anyhow!("the host name {host} has no address; correct it"))?;
        let connection = connect(&address.ip().to_string(), port)?;
        Ok(Self {
            address,
            connection,
        })
    }

    fn ask<T: FromRedisValue>(&mut self, command: &str) -> anyhow::Result<T> {
        let mut request = redis::Cmd::new();
        for word in command.split(' ') {
            request.arg(word);
        }
        let name: String = command.chars().take(40).collect();
        let reply = request.query(&mut self.connection);
        reply.map_err(|error| anyhow::anyhow!("{}: {name}: {error}", self.address))
    }

    /// Returns an error if the server cannot join a new cluster, because it has keys or belongs to a cluster.
    fn check_is_new(&mut self) -> anyhow::Result<()> {
        let info: String = self.ask("CLUSTER INFO").map_err(|error| {
            anyhow::anyhow!("{error}; start the server with `cluster-enabled yes`")
        })?;
        let keys: u64 = self.ask("DBSIZE")?;
        if keys > 0 || !info.contains("cluster_known_nodes:1\r") {
            let message = format!(
                "{} has keys or belongs to a cluster already; use a new server, or send it \
                 FLUSHALL and CLUSTER RESET, which delete all its keys and take it out of its cluster",
                self.address
            );
            return Err(BadInput(message).into());
        }
        Ok(())
    }

    /// Returns the number of nodes that this node knows, with itself. A node in a handshake does not count: its ID is temporary, so
    /// CLUSTER REPLICATE could not find it.
    fn count_known(&mut self) -> anyhow::Result<usize> {
        let nodes: String = self.ask("CLUSTER NODES")?;
        let flags = nodes.lines().filter_map(|line| line.split(' ').nth(2));
        Ok(flags.filter(|flags| !flags.contains("handshake")).count())
    }

    /// Whether INFO or CLUSTER INFO contains `line`.
    fn says(&mut self, command: &str, line: &str) -> anyhow::Result<bool> {
        let info: String = self.ask(command)?;
        Ok(info.lines().any(|other| other == line))
    }
}

/// Forms a cluster of `servers`, which are host names and ports. The first ones become masters, each with `replicas` replicas. Returns when
/// all nodes agree that the cluster works, and all replicas have the data of their masters.
pub(crate) fn create(
    servers: Vec<(&str, u16)>,
    replicas: usize,
    connect: Connect<'_>,
) -> anyhow::Result<()> {
    let masters = servers.len() / (replicas.saturating_add(1));
    if masters < MASTERS_MIN {
        let message = format!(
            "{} servers are too few for a cluster with {MASTERS_MIN} masters and {replicas} replicas for each of them; name more servers",
            servers.len()
        );
        return Err(BadInput(message).into());
    }
    let nodes = servers
        .into_iter()
        .map(|(host, port)| Node::connect(host, port, connect));
    let mut nodes = nodes.collect::<anyhow::Result<Vec<_>>>()?;
    nodes.iter_mut().try_for_each(Node::check_is_new)?;
    let (masters, replicas) = nodes.split_at_mut(masters);
    assign_slots(masters)?;
    introduce(masters, replicas)?;
    replicate(masters, replicas)?;
    wait_until("the cluster is ready", || {
        let mut is_ready = true;
        for node in masters.iter_mut().chain(replicas.iter_mut()) {
            is_ready &= node.says("CLUSTER INFO", "cluster_state:ok")?;
        }
        for replica in replicas.iter_mut() {
            is_ready &= replica.says("INFO replication", "master_link_status:up")?;
        }
        Ok(is_ready)
    })?;
    terminal::result("The cluster is ready: all 16384 hash slots are served.")?;
    Ok(())
}

/// Divides the hash slots among the masters.
fn assign_slots(masters: &mut [Node]) -> anyhow::Result<()> {
    let count = masters.len();
    for (place, master) in masters.iter_mut().enumerate() {
        let slots = slots(place, count);
        let words: Vec<String> = slots.clone().map(|slot| slot.to_string()).collect();
        master.ask::<()>(&format!("CLUSTER ADDSLOTS {}", words.join(" ")))?;
        let (address, last) = (master.address, slots.end - 1);
        terminal::result(&format!(
            "{address} serves the slots {}-{last}",
            slots.start
        ))?;
    }
    Ok(())
}

/// Returns the hash slots of the master at `place` among `count` masters.
fn slots(place: usize, count: usize) -> Range<usize> {
    let start = |place: usize| (2 * place * usize::from(SLOTS) + count) / (2 * count);
    start(place)..start(place + 1)
}

/// Makes all nodes known to one another. Each gets its own configuration epoch, so that they need not settle conflicts.
fn introduce(masters: &mut [Node], replicas: &mut [Node]) -> anyhow::Result<()> {
    let mut nodes: Vec<&mut Node> = masters.iter_mut().chain(replicas).collect();
    for (place, node) in nodes.iter_mut().enumerate() {
        node.ask::<()>(&format!("CLUSTER SET-CONFIG-EPOCH {}", place + 1))?;
    }
    let count = nodes.len();
    meet_all(&mut nodes)?;
    let mut last_meet = Instant::now();
    wait_until("the nodes know one another", || {
        let mut have_met = true;
        for node in &mut nodes {
            have_met &= node.count_known()? == count;
        }
        if !have_met && last_meet.elapsed() > MEET_INTERVAL {
            meet_all(&mut nodes)?;
            last_meet = Instant::now();
        }
        Ok(have_met)
    })
}

/// Lets the first node meet all others.
fn meet_all(nodes: &mut [&mut Node]) -> anyhow::Result<()> {
    if let Some((first, others)) = nodes.split_first_mut() {
        for other in others {
            let (ip, port) = (other.address.ip(), other.address.port());
            first.ask::<()>(&format!("CLUSTER MEET {ip} {port}"))?;
        }
    }
    Ok(())
}

/// Distributes the replicas among the masters.
fn replicate(masters: &mut [Node], replicas: &mut [Node]) -> anyhow::Result<()> {
    let count = masters.len();
    for (place, replica) in replicas.iter_mut().enumerate() {
        let Some(master) = masters.get_mut(place % count) else {
            continue;
        };
        let id: String = master.ask("CLUSTER MYID")?;
        replica.ask::<()>(&format!("CLUSTER REPLICATE {id}"))?;
        let (replica, master) = (replica.address, master.address);
        terminal::result(&format!("{replica} is a replica of {master}"))?;
    }
    Ok(())
}

fn wait_until(
    goal: &str,
    mut is_reached: impl FnMut() -> anyhow::Result<bool>,
) -> anyhow::Result<()> {
    let deadline = Instant::now() + TIMEOUT;
    while !is_reached()? {
        anyhow::ensure!(
            Instant::now() < deadline,
            "waited {} s until {goal}, in vain; check that the nodes reach one another's cluster bus, whose port is higher by 10000",
            TIMEOUT.as_secs()
        );
        std::thread::sleep(CHECK_EVERY);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slots_are_divided_as_by_redis_cli() {
        let of_three: Vec<_> = (0..3).map(|place| slots(place, 3)).collect();
        assert_eq!(of_three, [0..5461, 5461..10923, 10923..16384]);
    }
}
