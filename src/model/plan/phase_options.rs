//! How the commands of a phase use their connection: commands that are sent together, transactions, cursors and reconnecting.
//!
//! Each command of a sequence is an operation of its own, which follows the one before it. So all code that looks at operations, such
//! as the permissions for external servers, sees every command.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::reply_check::ReplyCheck;
use super::{Load, NewEachWrite, Operation, Ttl, Values, is_default};

/// The settings that few phases have.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PhaseOptions {
    /// The number of requests after which a client replaces its connection.
    pub reconnect_every: Option<u64>,
    /// One entry for each operation of the phase, or none if all have the default.
    pub commands: Vec<CommandOptions>,
    /// The TTL of each key space, if they differ. That of the phase is then the shortest.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub space_ttls: Vec<Ttl>,
    /// Groups of operations that do the same in key spaces of different types, such as SET and HSET. When one of a group is drawn,
    /// the key comes from all keys of the phase, and its key space decides which of the group is sent.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub chosen_by_key: Vec<Vec<usize>>,
    /// The conditions that [`Handling::check`] refers to.
    #[serde(skip_serializing_if = "is_default")]
    pub checks: Vec<ReplyCheck>,
    /// How the clients divide their requests among the masters.
    #[serde(skip_serializing_if = "is_default")]
    pub cluster_pipeline: ClusterPipeline,
    /// What the phase must achieve for the later ones.
    #[serde(skip_serializing_if = "is_default")]
    pub preparation: Preparation,
    /// What the phase adds to the values of the workload.
    #[serde(skip_serializing_if = "is_default")]
    pub values: PhaseValues,
    /// In the scaled-down plan of a simulation, the share of the workload's keys that it has. No file has such a plan.
    #[serde(skip)]
    pub key_share: Option<f64>,
}

/// What a phase must achieve, so that the later ones find their data.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Preparation {
    /// Whether the phase is a `setup`, in which an error ends the run.
    pub is_setup: bool,
    /// The number of keys that the run must have stored at the end of the phase.
    pub keys_after: Option<u64>,
}

/// What a phase adds to the `values` of the workload.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PhaseValues {
    /// The values that replace those of the workload.
    pub own: Option<Values>,
    /// What differs between two writes of these `own` values.
    pub new_each_write: NewEachWrite,
    /// Whether each value is one letter, repeated.
    pub is_repeated: bool,
}

/// How the clients divide their requests among the masters of a cluster, or among sharded servers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "cluster_pipeline", rename_all = "snake_case")]
pub enum ClusterPipeline {
    /// Each client connects to all masters, and its pipeline is split among them, as in client libraries.
    #[default]
    Split,
    /// Each client connects to one master and sends it whole pipelines, as in redis-benchmark.
    OneMaster,
    /// Each client has a whole pipeline for each master, as in memtier_benchmark.
    EachMaster,
}

/// How one command of a phase is sent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CommandOptions {
    /// Whether the operation that follows is sent together with this one, without waiting for the reply.
    pub joins_next: bool,
    /// Whether keys are watched after this command, so that no other request may use the connection.
    pub watches: bool,
    /// Which key of the request the command uses: 0 for `{key}`, 1 for `{key2}` and so on.
    pub key: u8,
    /// The index of the word that is `{cursor}`. In the operation, this word is `0`.
    pub cursor: Option<usize>,
    /// The largest number of calls in one iteration with a cursor.
    pub restart_after: Option<u64>,
    /// What the load generator does besides sending the command.
    #[serde(skip_serializing_if = "is_default")]
    pub handling: Handling,
}

/// What the load generator does with a command besides sending it as it is written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Handling {
    /// The number of elements in a collection that is too large for one command. The operation shows the first of its commands.
    pub elements: Option<u32>,
    /// Whether EVAL is sent as EVALSHA while the server knows the script.
    pub by_sha: bool,
    /// Whether the replies are counted by value.
    pub counts_replies: bool,
    /// The index of the condition that each reply should meet.
    pub check: Option<u16>,
}

impl Handling {
    pub fn reads_values(self) -> bool {
        self.counts_replies || self.check.is_some()
    }
}

/// A command that begins or ends a transaction, or a part of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransactionCommand {
    Watch,
    Unwatch,
    Multi,
    Exec,
    Discard,
}

impl TransactionCommand {
    pub fn named(name: &str) -> Option<Self> {
        Some(match name.to_ascii_lowercase().as_str() {
            "watch" => Self::Watch,
            "unwatch" => Self::Unwatch,
            "multi" => Self::Multi,
            "exec" => Self::Exec,
            "discard" => Self::Discard,
            _ => return None,
        })
    }

    pub fn of(operation: &Operation) -> Option<Self> {
        Self::named(operation.command())
    }
}

impl PhaseOptions {
    /// Resets the options in which results may differ and still be compared.
    pub(super) fn keep_only_compared(&mut self) {
        #[rustfmt::skip]
        let Self {
            commands, checks, cluster_pipeline, preparation, values,
            reconnect_every: _, space_ttls: _, chosen_by_key: _, key_share: _,
        } = self;
        for command in commands {
            command.handling = Handling::default();
        }
        checks.clear();
        *cluster_pipeline = ClusterPipeline::default();
        *preparation = Preparation::default();
        // The phase compares its own values separately.
        *values = PhaseValues::default();
    }

    pub fn command(&self, operation: usize) -> CommandOptions {
        self.commands.get(operation).copied().unwrap_or_default()
    }

    /// The index `first` of an operation, and those of the operations that are sent together with it.
    pub fn together<'a>(
        &'a self,
        operations: &'a [Operation],
        first: usize,
    ) -> impl Iterator<Item = usize> + 'a {
        chain(operations, first, |index| self.command(index).joins_next)
    }
}

/// The index `first` of an operation, and those of its followers, up to the first one for which `goes_on` is false.
pub fn chain<'a>(
    operations: &'a [Operation],
    first: usize,
    goes_on: impl Fn(usize) -> bool + 'a,
) -> impl Iterator<Item = usize> + 'a {
    let next = move |index: &usize| {
        let follow = operations.get(*index)?.follow?;
        goes_on(*index).then_some(follow.operation)
    };
    std::iter::successors(Some(first), next).take(operations.len())
}

impl Load {
    /// Whether a request can have several commands, or a cursor.
    pub fn has_sequences(&self) -> bool {
        !self.options.commands.is_empty()
    }

    /// Whether keys are drawn ahead and wait for a client of their master, so that some are never sent.
    pub fn has_bound_clients(&self) -> bool {
        self.options.cluster_pipeline != ClusterPipeline::Split
    }

    /// Whether the load sends EXEC itself, and not as a part of a trace.
    pub fn has_transactions(&self) -> bool {
        let mut commands = self.operations.iter().map(TransactionCommand::of);
        self.recorded.is_none() && commands.any(|one| one == Some(TransactionCommand::Exec))
    }
}
