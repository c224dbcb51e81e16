//! The causes of stalls, in words and with advice.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Files contain these names.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    Command,
    Expiry,
    Eviction,
    Fork,
    Aof,
    Pause,
    /// Many quick commands, or many new connections.
    Flood,
    Defrag,
    CpuQuota,
    Network,
    PacketLoss,
    FullLink,
    /// The server used no CPU time. From outside, a frozen server and a network that passes nothing look the same.
    Silence,
    /// An event of the workload, such as a killed master.
    Event,
    Cachebench,
    /// Also a cause of a later version.
    #[default]
    #[serde(other)]
    Unexplained,
}

/// Whether a value of a directive is already the advised one, or better.
type IsAdvised = fn(&str) -> bool;

impl Cause {
    /// The directive that the advice on this cause would change.
    pub fn directive(self) -> Option<(&'static str, IsAdvised)> {
        Some(match self {
            Self::Expiry => ("lazyfree-lazy-expire", |value| value == "yes"),
            Self::Eviction => ("lazyfree-lazy-eviction", |value| value == "yes"),
            Self::Aof => ("appendfsync", |value| value != "always"),
            Self::Unexplained => ("latency-monitor-threshold", |value| value != "0"),
            _ => return None,
        })
    }
}

/// Who has sent a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Sender {
    /// The load of this run.
    Load,
    /// Another client of the server.
    Other,
}

/// The cause of a stall with its details. It never has the arguments of a command.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Blame {
    /// `command`, `expiry`, `eviction`, `fork`, `aof`, `pause`, `flood`, `defrag`, `cpu_quota`, `network`, `packet_loss`, `full_link`,
    /// `silence` (a frozen server, or a network that passes nothing), `event`, `cachebench` or `unexplained`. Later versions may add causes.
    #[schemars(with = "String")]
    pub cause: Cause,
    /// The name of the command, or the purpose of the fork; absent if there is none, or if it is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
    /// Who has sent the command; absent if that is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sender: Option<Sender>,
    /// The name or the address of the other client; present only with `--show-names`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<String>,
    /// Whether the command explains less than two thirds of the stall; absent if not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_partial: bool,
    /// Whether the signs fit the cause, but do not prove it; absent if not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_likely: bool,
    /// Whether the server already has the directive that is advised for this cause; absent if not, or if that is unknown.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_directive: bool,
    /// It identifies another application, so it becomes `client` only on request.
    #[serde(skip)]
    pub hidden_client: Option<String>,
}

impl From<Cause> for Blame {
    fn from(cause: Cause) -> Self {
        Self {
            cause,
            ..Self::default()
        }
    }
}

impl Blame {
    /// Returns text such as `KEYS from another client`.
    pub fn told(&self) -> String {
        let from = match (&self.client, self.sender) {
            (Some(client), _) => format!(" from client {client}"),
            (None, Some(Sender::Other)) => " from another client".to_owned(),
            (None, Some(Sender::Load)) => " from this load".to_owned(),
            (None, None) => String::new(),
        };
        let detail = self.detail.as_deref().unwrap_or_default();
        let partly = if self.is_partial { "partly " } else { "" };
        let likely = if self.is_likely { "likely " } else { "" };
        match self.cause {
            Cause::Command if from.is_empty() => format!("{partly}slow {detail}"),
            Cause::Command | Cause::Pause => format!("{likely}{partly}{detail}{from}"),
            Cause::Flood => format!("flood of {detail}{from}"),
            Cause::Fork if detail.is_empty() => "fork".to_owned(),
            Cause::Fork => format!("fork for {detail}"),
            Cause::Expiry => "expiry of keys".to_owned(),
            Cause::Eviction => "eviction of keys".to_owned(),
            Cause::Aof => "write to the AOF".to_owned(),
            Cause::Defrag => "active defragmentation".to_owned(),
            Cause::CpuQuota => format!("{likely}throttling by a CPU quota"),
            Cause::Network => "delay in the network".to_owned(),
            Cause::PacketLoss => "packets lost in the network".to_owned(),
            Cause::FullLink => "full link in the network".to_owned(),
            Cause::Silence => "server frozen, or network silent".to_owned(),
            Cause::Event => "event of the workload".to_owned(),
            Cause::Cachebench => "cachebench itself was delayed".to_owned(),
            Cause::Unexplained => "unexplained".to_owned(),
        }
    }

    /// Says what the user can do, in sentences without the last period. An event needs no advice.
    pub fn advice(&self) -> Option<String> {
        let text = match self.cause {
            Cause::Command => return Some(self.advice_on_command()),
            Cause::Event => return None,
            Cause::Expiry if self.has_directive => {
                "many keys expired at once. Add a random part to their TTLs"
            }
            Cause::Eviction if self.has_directive => {
                "the server evicted many keys at once. Lower `maxmemory` only in small steps, and avoid very large writes"
            }
            Cause::Aof if self.has_directive => {
                "the server waited for its append-only file. Use a faster disk or smaller values"
            }
            Cause::Unexplained if self.has_directive => {
                "neither the server's counters nor its latency monitor show a cause. Look at its log and its machine"
            }
            Cause::Pause if self.is_likely => {
                "this server does not tell which CLIENT command it got just before. If no tool has paused its clients, it stood still for another reason"
            }
            Cause::Defrag => {
                "the server moved keys to free fragmented memory. Lower `active-defrag-cycle-max`, or on Valkey `active-defrag-cycle-us`"
            }
            Cause::CpuQuota if self.is_likely => {
                "these stalls end every 100 ms, as when a container has used up its CPU limit. Check `nr_throttled` in the server's `cpu.stat`"
            }
            Cause::CpuQuota => {
                "the server used up the CPU limit of its container or service, and had to wait for the next period. Raise that limit"
            }
            Cause::PacketLoss => {
                "TCP had to send packets again, often only after 200 ms. Check the network; a full link with a short queue drops packets too"
            }
            Cause::FullLink => {
                "requests waited in the queue of a link. Use smaller values, fewer requests in flight or a faster link"
            }
            Cause::Expiry => {
                "many keys expired at once, or a large one. Add a random part to their TTLs; for large keys, set `lazyfree-lazy-expire yes`"
            }
            Cause::Eviction => {
                "the server evicted many or large keys at once. Set `lazyfree-lazy-eviction yes`, and lower `maxmemory` only in small steps"
            }
            Cause::Fork => {
                "a fork takes longer the more memory the server has. Let a replica do the saving, or divide the keys among more servers"
            }
            Cause::Aof => {
                "the server waited for its append-only file. Use `appendfsync everysec`, a faster disk or smaller values"
            }
            Cause::Pause => {
                "tools for failovers and upgrades pause clients. Let them use a shorter pause, or one for writes only"
            }
            Cause::Flood if self.sender == Some(Sender::Load) => {
                "this load sent more than the server could answer. Lower its rate or its `pipeline`"
            }
            Cause::Flood => {
                "the server had a burst of other work. Find its sender with CLIENT LIST, and limit its rate or its pipeline"
            }
            Cause::Network => {
                "the server answered at once, but its replies arrived late. Check the network and any proxy on the way"
            }
            Cause::Silence => {
                "the server used no CPU time. Look for a suspended process, proxy or VM, CPU throttling, swapping, a slow disk or lost packets"
            }
            Cause::Cachebench => {
                "cachebench's own delays say nothing about the server. Give it a CPU core of its own"
            }
            Cause::Unexplained => {
                "the server's counters show no cause. Look at its log and its machine, or on Redis, set `latency-monitor-threshold` and ask LATENCY DOCTOR"
            }
        };
        Some(text.to_owned())
    }

    fn advice_on_command(&self) -> String {
        let command = self.detail.as_deref().unwrap_or_default();
        let cure = match command {
            "WAIT" | "WAITAOF" => {
                return format!(
                    "{command} waits for replicas or the disk. Check that they exist and keep up"
                );
            }
            "KEYS" => "Use SCAN instead",
            "DEL" => "Use UNLINK instead",
            "SAVE" => "Use BGSAVE instead",
            "FLUSHALL" | "FLUSHDB" => "Add the option ASYNC",
            "HGETALL" => "Use HSCAN instead",
            "SMEMBERS" => "Use SSCAN instead",
            "DEBUG" => "Do not use it on a server with load",
            _ => "Give it less work per call",
        };
        let whose = if self.sender == Some(Sender::Load) || self.client.is_some() {
            ""
        } else {
            "; SLOWLOG GET or --show-names may tell who sent it"
        };
        format!("all clients wait while {command} runs. {cure}{whose}")
    }
}
