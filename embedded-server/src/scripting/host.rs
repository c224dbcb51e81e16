//! The interface between scripts and the server, and the state of a running script.

use std::borrow::Cow;
use std::rc::Rc;

use rand::rngs::StdRng;

use super::functions::Function;
use super::json_settings::JsonSettings;
use crate::cluster::Slot;
use crate::log::Level;
use crate::resp::{Arguments, OwnedArguments, Protocol, Reply};

/// The functions of the server that scripts use. The server executes them for the client that has called the script.
pub(crate) trait Node {
    /// Executes a command and writes its reply to `reply`. Returns an error message if the script must not call the command.
    fn call(
        &mut self,
        arguments: &Arguments<'_>,
        run: &mut Run,
        reply: &mut Reply,
    ) -> Option<Cow<'static, [u8]>>;

    /// Returns whether the ACL rules of the client allow a command, or `None` if the command does not exist.
    fn is_permitted(&self, arguments: &Arguments<'_>) -> Option<bool>;

    /// Writes a message to the server's log.
    fn log(&self, level: Level, message: &str);

    /// Returns the server's random number generator.
    fn random(&mut self) -> &mut StdRng;

    /// Returns the time in microseconds since the Unix epoch.
    fn now_us(&self) -> u64;
}

/// The data that native functions can access while a script is running.
pub(super) struct Host<'a> {
    /// The server that runs the script.
    pub(super) node: &'a mut dyn Node,
    /// The state of the running script.
    pub(super) run: &'a mut Run,
}

impl<'a> Host<'a> {
    pub(super) fn new(node: &'a mut dyn Node, run: &'a mut Run) -> Self {
        Self { node, run }
    }
}

/// The restrictions and permissions of a script, according to its flags.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Rules {
    /// `no-writes`: the script cannot write.
    pub read_only: bool,
    /// `allow-oom`: the script can run although `maxmemory` is reached.
    pub allow_oom: bool,
    /// `allow-stale`: the script can run on a replica that has lost its master.
    pub allow_stale: bool,
    /// `no-cluster`: the script cannot run in cluster mode.
    pub no_cluster: bool,
    /// `allow-cross-slot-keys`: the keys of the script can belong to different slots.
    pub allow_cross_slot_keys: bool,
}

/// Where the changes of a script are sent. A script can select that with `redis.set_repl`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Receivers {
    /// Whether the append-only file gets the changes.
    pub(crate) file: bool,
    /// Whether replicas get the changes.
    pub(crate) replicas: bool,
}

impl Default for Receivers {
    fn default() -> Self {
        Self {
            file: true,
            replicas: true,
        }
    }
}

/// The state of a running script, and buffers that are reused for the next one.
#[derive(Debug, Default)]
pub(crate) struct Run {
    /// The restrictions and permissions from the flags of the script.
    pub(crate) rules: Rules,
    /// Whether the server had reached `maxmemory` when the script started.
    pub(crate) lacks_memory: bool,
    /// Whether the script has called a command that writes.
    pub(crate) has_written: bool,
    /// Who is told of the changes that the script's next commands make.
    pub(crate) receivers: Receivers,
    /// In a cluster, the slot of the keys that the script has declared, or of the first key that it has used.
    pub(crate) slot: Option<Slot>,
    /// While the code of a function library is loaded, the functions that it has registered.
    pub(super) registered: Option<Vec<Rc<Function>>>,
    /// The settings of the `cjson` library, which the script can change.
    pub(super) json: JsonSettings,
    /// The protocol version that `redis.setresp` has selected.
    pub(super) protocol: Protocol,
    /// The command that the script is calling, with its arguments.
    pub(super) words: OwnedArguments,
    /// The random number generator of `math.random`, if the script has called `math.randomseed`.
    pub(super) random: Option<StdRng>,
    /// The reply to the command that the script is calling.
    pub(super) reply: Reply,
}

impl Run {
    /// Resets the state of the previous script before a new script starts.
    pub(super) fn begin(&mut self, rules: Rules, lacks_memory: bool) {
        self.rules = rules;
        self.lacks_memory = lacks_memory;
        self.has_written = false;
        self.receivers = Receivers::default();
        self.slot = None;
        self.protocol = Protocol::Resp2;
        self.random = None;
        self.json = JsonSettings::default();
    }
}
