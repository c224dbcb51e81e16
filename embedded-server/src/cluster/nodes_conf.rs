//! The file `nodes.conf`, in which a node saves its view of the cluster. The format is that of Redis: one line per node, as in
//! the reply of CLUSTER NODES, and one line with the epochs.
//!
//! ```text
//! NODEID IP:PORT@BUSPORT[,HOSTNAME[,shard-id=ID]] FLAGS MASTER|- PINGSENT PONGRECEIVED EPOCH connected|disconnected SLOTS...
//! vars currentEpoch N lastVoteEpoch N
//! ```
//!
//! Redis 3 wrote no `@BUSPORT`, since its bus port was always the port plus 10000. Slots are written as `7` or `0-5460`. A slot
//! that is being moved is written as `[7->-NODEID]` if this node is migrating it and as `[7-<-NODEID]` if this node is importing
//! it.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::net::IpAddr;

use rand::SeedableRng;
use rand::rngs::StdRng;
use thiserror::Error;

use super::message::Address;
use super::node::{Peer, PeerKey};
use super::node_flags::NodeFlags;
use super::node_id::NodeId;
use super::nodes::Table;
use super::slot::{SLOTS, Slot};
use super::state_machine::{Cluster, Settings};

/// If a line of `nodes.conf` contains no bus port, the bus port of the node is its client port plus this number.
const BUS_PORT_OFFSET: u16 = 10_000;
/// A master that restarts with slots waits for this time in milliseconds before it serves them, since another node
/// may own them by now.
const WAIT_MS: i64 = 2000;
/// The beginning of the field after the hostname in which Redis 7.2 and later versions keep the shard ID.
const SHARD_ID: &str = "shard-id=";

/// The error for an invalid `nodes.conf`. The node then does not start.
#[derive(Debug, PartialEq, Eq, Error)]
#[error(
    "line {line} of the cluster configuration file is invalid: {reason}; restore the file from a backup, or delete it to start as a new node"
)]
pub struct NodesConfError {
    /// The number of the invalid line in `nodes.conf`, counted from 1.
    pub line: usize,
    /// The reason why the line of `nodes.conf` is invalid.
    pub reason: &'static str,
}

impl Cluster {
    /// Returns the new contents of `nodes.conf`, which describe the present state of the cluster.
    #[must_use]
    pub fn to_text(&self) -> String {
        let mut text = String::new();
        for (key, peer) in self
            .table
            .iter()
            .filter(|(_, peer)| !peer.is_in_handshake())
        {
            // Redis refuses a file in which a master and its replicas have different shard IDs.
            let is_in_shard = self.table.shard_master(key) == self.table.shard_master(Table::ME);
            let shard_id = self.shard_id.filter(|_| is_in_shard);
            self.write_line(&mut text, (key, peer), false, shard_id);
            text.push('\n');
        }
        let (current, vote) = (self.current_epoch, self.last_vote_epoch);
        // Writing to a `String` cannot fail.
        let _ = writeln!(text, "vars currentEpoch {current} lastVoteEpoch {vote}");
        text
    }

    /// Appends the line of one node, as in `nodes.conf` and CLUSTER NODES, without the line break.
    /// `for_others` says whether the port for the other clients is wanted, see [`Address::port_for`].
    pub fn describe(&self, text: &mut String, key: PeerKey, peer: &Peer, for_others: bool) {
        self.write_line(text, (key, peer), for_others, None);
    }

    fn write_line(
        &self,
        text: &mut String,
        (key, peer): (PeerKey, &Peer),
        for_others: bool,
        shard_id: Option<NodeId>,
    ) {
        let Address { ip, bus_port, .. } = peer.address;
        let port = peer.address.port_for(for_others);
        let ip = ip.map(|ip| ip.to_string()).unwrap_or_default();
        let names = match shard_id {
            Some(id) => format!(",{},{SHARD_ID}{id}", peer.hostname),
            None if peer.hostname.is_empty() => String::new(),
            None => format!(",{}", peer.hostname),
        };
        let master = peer.master.and_then(|master| self.table.get(master));
        let master = master.map_or_else(|| "-".to_owned(), |master| master.id.to_string());
        let is_connected = key == Table::ME || peer.is_linked();
        let state = if is_connected {
            "connected"
        } else {
            "disconnected"
        };
        let epoch = self
            .table
            .get(self.table.shard_master(key))
            .map_or(0, |head| head.config_epoch);
        let _ = write!(
            text,
            "{} {ip}:{port}@{bus_port}{names} {} {master} {} {} {epoch} {state}",
            peer.id, peer.flags, peer.ping_sent_ms, peer.pong_received_ms,
        );
        if !peer.slots.is_empty() {
            let _ = write!(text, " {}", peer.slots);
        }
        if key == Table::ME {
            let [out, into] = self.moving();
            for (slot, to) in out {
                let _ = write!(text, " [{slot}->-{to}]");
            }
            for (slot, from) in into {
                let _ = write!(text, " [{slot}-<-{from}]");
            }
        }
    }

    /// Creates a node from the contents of `nodes.conf`. All its random choices depend on `seed`.
    ///
    /// # Errors
    /// If a line is invalid. The error describes the first invalid line.
    pub fn from_text(
        text: &str,
        settings: Settings,
        seed: u64,
        now_ms: i64,
    ) -> Result<Self, NodesConfError> {
        let mut file = File::default();
        for (index, line) in text.lines().enumerate() {
            file.read_line(line, index + 1, now_ms)
                .map_err(|reason| NodesConfError {
                    line: index + 1,
                    reason,
                })?;
        }
        let last = text.lines().count();
        let me = file.me.take().ok_or(NodesConfError {
            line: last,
            reason: "no line says \"myself\"",
        })?;
        if !text.ends_with('\n') {
            return Err(NodesConfError {
                line: last,
                reason: "the last line is incomplete",
            });
        }
        file.into_cluster(me, settings, StdRng::seed_from_u64(seed), now_ms)
    }
}

/// A decoded line of `nodes.conf`. References to other nodes are resolved after all lines were read.
struct Line {
    number: usize,
    peer: Peer,
    master: Option<NodeId>,
    shard_id: Option<NodeId>,
    slots: Vec<(Slot, Slot)>,
    /// Slots that are being moved with CLUSTER SETSLOT, each with the other node involved. `true` stands for
    /// migrating to that node, `false` for importing from it.
    moving: Vec<(bool, Slot, NodeId)>,
}

#[derive(Default)]
struct File {
    me: Option<Line>,
    others: Vec<Line>,
    current_epoch: u64,
    last_vote_epoch: u64,
}

impl File {
    fn read_line(&mut self, line: &str, number: usize, now_ms: i64) -> Result<(), &'static str> {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words.as_slice() {
            [] => Ok(()),
            ["vars", pairs @ ..] => self.read_vars(pairs),
            [id, address, flags, master, ping, pong, epoch, _, slots @ ..] => {
                let words = [id, address, flags, master, ping, pong, epoch];
                self.enter(Line::read(number, words.map(|word| *word), slots, now_ms)?)
            }
            _ => Err("the line of a node must have at least eight fields"),
        }
    }

    fn enter(&mut self, line: Line) -> Result<(), &'static str> {
        if !line.peer.flags.intersects(NodeFlags::MYSELF) {
            self.others.push(line);
        } else if self.me.replace(line).is_some() {
            return Err("two nodes have the flag \"myself\"");
        }
        Ok(())
    }

    fn read_vars(&mut self, pairs: &[&str]) -> Result<(), &'static str> {
        for pair in pairs.chunks(2) {
            let [name, value] = pair else {
                return Err("a variable in vars has no value");
            };
            let value = value
                .parse()
                .map_err(|_| "an epoch in vars is not a number")?;
            match *name {
                "currentEpoch" => self.current_epoch = value,
                "lastVoteEpoch" => self.last_vote_epoch = value,
                _ => {}
            }
        }
        Ok(())
    }

    fn into_cluster(
        self,
        me: Line,
        settings: Settings,
        random: StdRng,
        now_ms: i64,
    ) -> Result<Cluster, NodesConfError> {
        let at = |line: &Line, reason| NodesConfError {
            line: line.number,
            reason,
        };
        let mut table = Table::new(me.peer.clone());
        let shard_id = me.shard_id;
        let mut lines = vec![(Table::ME, me)];
        for line in self.others {
            let key = table
                .add(line.peer.clone())
                .ok_or_else(|| at(&line, "this node ID is already used"))?;
            lines.push((key, line));
        }
        let (mut migrating, mut importing) = (BTreeMap::new(), BTreeMap::new());
        for (key, line) in &lines {
            if let Some(master) = line.master {
                let master = table
                    .find(master)
                    .ok_or_else(|| at(line, "its master is missing"))?;
                table.make_replica(*key, Some(master));
            }
            for (first, last) in &line.slots {
                (*first..=*last).for_each(|slot| table.assign_slot(slot, *key));
            }
            for (is_out, slot, id) in &line.moving {
                let other = table
                    .find(*id)
                    .ok_or_else(|| at(line, "a slot is moved from or to a missing node"))?;
                let moving = if *is_out {
                    &mut migrating
                } else {
                    &mut importing
                };
                moving.insert(*slot, other);
            }
        }
        let mut cluster = Cluster::with(table, settings, random, now_ms);
        let highest = cluster
            .table
            .iter()
            .map(|(_, peer)| peer.config_epoch)
            .max()
            .unwrap_or(0);
        cluster.current_epoch = self.current_epoch.max(highest);
        cluster.last_vote_epoch = self.last_vote_epoch;
        cluster.shard_id = shard_id;
        (cluster.migrating, cluster.importing) = (migrating, importing);
        if cluster.table.me().serves() {
            cluster.serve_from_ms = now_ms + WAIT_MS;
        }
        Ok(cluster)
    }
}

impl Line {
    fn read(
        number: usize,
        words: [&str; 7],
        slots: &[&str],
        now_ms: i64,
    ) -> Result<Self, &'static str> {
        let [id, address, flags, master, ping, pong, epoch] = words;
        let id = node(id)?;
        let shard_id = address
            .split(',')
            .find_map(|field| field.strip_prefix(SHARD_ID));
        let shard_id = shard_id.and_then(|id| NodeId::parse(id.as_bytes()));
        let (address, hostname) = self::address(address)?;
        let flags = NodeFlags::parse(flags).ok_or("a node flag is unknown")?;
        let mut peer = Peer::new(id, flags, address, now_ms);
        peer.hostname = hostname;
        // The saved times of the last ping and pong must be valid but are not used, since after a restart no ping is
        // unanswered. A node that was marked as FAIL keeps this mark.
        ping.parse::<i64>()
            .and(pong.parse::<i64>())
            .map_err(|_| "the time of a ping or pong is not a number")?;
        peer.failed_ms = if peer.has_failed() { now_ms } else { 0 };
        peer.flags.set(NodeFlags::PFAIL, false);
        peer.config_epoch = epoch
            .parse()
            .map_err(|_| "the config epoch is not a number")?;
        let master = if master == "-" {
            None
        } else {
            Some(node(master)?)
        };
        let mut line = Self {
            number,
            peer,
            master,
            shard_id,
            slots: Vec::new(),
            moving: Vec::new(),
        };
        for word in slots {
            line.read_slots(word)?;
        }
        Ok(line)
    }

    fn read_slots(&mut self, word: &str) -> Result<(), &'static str> {
        if let Some(inner) = word
            .strip_prefix('[')
            .and_then(|rest| rest.strip_suffix(']'))
        {
            let out = inner.split_once("->-").map(|(slot, id)| (true, slot, id));
            let moving =
                out.or_else(|| inner.split_once("-<-").map(|(slot, id)| (false, slot, id)));
            let (is_out, slot, id) =
                moving.ok_or("a slot in brackets contains neither ->- nor -<-")?;
            self.moving.push((is_out, self::slot(slot)?, node(id)?));
            return Ok(());
        }
        let (first, last) = word.split_once('-').unwrap_or((word, word));
        let (first, last) = (slot(first)?, slot(last)?);
        if first > last {
            return Err("the end of a slot range is before its start");
        }
        self.slots.push((first, last));
        Ok(())
    }
}

fn node(text: &str) -> Result<NodeId, &'static str> {
    NodeId::parse(text.as_bytes()).ok_or("a node ID is not forty lower-case hexadecimal digits")
}

fn slot(text: &str) -> Result<Slot, &'static str> {
    text.parse()
        .ok()
        .filter(|slot| *slot < SLOTS)
        .ok_or("a slot is not a number below 16384")
}

fn address(text: &str) -> Result<(Address, String), &'static str> {
    const WRONG: &str =
        "an address is not IP:PORT or IP:PORT@BUSPORT, with an IP address and ports below 65536";
    let (address, hostname) = text.split_once(',').unwrap_or((text, ""));
    // Newer versions of Redis write more fields after the hostname, which are not needed here.
    let hostname = hostname.split(',').next().unwrap_or("");
    let (ip, ports) = address.rsplit_once(':').ok_or(WRONG)?;
    let (port, bus_port) = match ports.split_once('@') {
        Some((port, bus_port)) => (port.parse(), bus_port.parse().ok()),
        None => {
            let port = ports.parse::<u16>();
            let bus_port = port.as_ref().ok();
            let bus_port = bus_port.and_then(|port| port.checked_add(BUS_PORT_OFFSET));
            (port, bus_port)
        }
    };
    let ip: Option<IpAddr> = if ip.is_empty() {
        None
    } else {
        Some(ip.parse().map_err(|_| WRONG)?)
    };
    let (port, bus_port) = (port.map_err(|_| WRONG)?, bus_port.ok_or(WRONG)?);
    let address = Address {
        ip,
        port,
        // The node announces this port itself, with its next ping or pong.
        other_port: 0,
        bus_port,
    };
    Ok((address, hostname.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "\
        07c37dfeb235213a872192d90877d0cd55635b91 127.0.0.1:30004@31004 slave e7d1eecce10fd6bb5eb35b9f99a514335d9ba9ca 0 0 4 disconnected\n\
        67ed2db8d677e59ec4a4cefb06858cf2a1a89fa1 127.0.0.1:30002@31002,host.example master,fail - 0 0 2 disconnected 5461-10922\n\
        e7d1eecce10fd6bb5eb35b9f99a514335d9ba9ca :30001@31001 myself,master - 0 0 1 connected 0-5460 7000 [93-<-67ed2db8d677e59ec4a4cefb06858cf2a1a89fa1] [7->-67ed2db8d677e59ec4a4cefb06858cf2a1a89fa1]\n\
        vars currentEpoch 6 lastVoteEpoch 5\n";

    fn read(text: &str) -> Result<Cluster, NodesConfError> {
        let settings = Settings {
            port: 30001,
            bus_port: 31001,
            ..Settings::default()
        };
        Cluster::from_text(text, settings, 1, 0)
    }

    #[test]
    fn a_file_of_redis_is_read_and_written_unchanged() {
        let cluster = read(TEXT).unwrap();
        assert_eq!(
            (
                cluster.table.count(),
                cluster.current_epoch,
                cluster.last_vote_epoch
            ),
            (3, 6, 5)
        );
        assert_eq!(cluster.table.me().slots.to_string(), "0-5460");
        let text = cluster.to_text();
        let again = read(&text).unwrap().to_text();
        assert_eq!(text, again);
        for line in TEXT
            .lines()
            .filter(|line| !line.contains("slave") && !line.contains("7000"))
        {
            assert!(text.contains(line), "{line} is missing in:\n{text}");
        }
        assert!(
            text.contains("[7->-67ed2db8d677e59ec4a4cefb06858cf2a1a89fa1] [93-<-"),
            "{text}"
        );
    }

    #[test]
    fn the_default_bus_port_is_the_port_plus_10000() {
        let text = TEXT
            .replace("@31002,host.example", "")
            .replace("@31004", "");
        let text = read(&text).unwrap().to_text();
        assert!(
            text.contains(" 127.0.0.1:30002@40002 master,fail "),
            "{text}"
        );
        assert!(text.contains(" 127.0.0.1:30004@40004 slave "), "{text}");
    }

    #[test]
    fn an_error_contains_its_line_number() {
        for (from, to, line, reason) in [
            ("07c37", "07C37", 1, "hexadecimal"),
            ("30002@31002", "30002@", 2, "IP:PORT@BUSPORT"),
            ("30002@31002", "60002", 2, "IP:PORT@BUSPORT"),
            ("master,fail", "boss", 2, "node flag"),
            ("5461-10922", "5461-16384", 2, "below 16384"),
            ("5461-10922", "10-9", 2, "before its start"),
            ("slave e7d1", "slave a7d1", 1, "master is missing"),
            ("myself,", "", 4, "myself"),
            ("lastVoteEpoch 5", "lastVoteEpoch", 4, "no value"),
            ("lastVoteEpoch 5\n", "lastVoteEpoch 5", 4, "incomplete"),
            (
                "slave e7d1eecce10fd6bb5eb35b9f99a514335d9ba9ca 0 0 4 disconnected",
                "slave",
                1,
                "eight fields",
            ),
        ] {
            let error = read(&TEXT.replacen(from, to, 1)).unwrap_err();
            assert_eq!(error.line, line, "{error}");
            assert!(error.to_string().contains(reason), "{error}");
        }
    }
}
