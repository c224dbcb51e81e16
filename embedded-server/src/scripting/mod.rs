//! Lua scripts and functions: the interpreter, its sandbox, the script cache and the function libraries.
//!
//! A server has one Lua interpreter for scripts, and one for the functions of libraries. Each is created when it is first needed.
//! The sandbox, the `redis` functions and the compiled code stay in it, so that calling a script costs little more than the script
//! itself.

mod convert;
mod coroutine_stack;
mod engine;
mod functions;
mod host;
mod json_settings;
mod library;
mod lua_state;
mod redis_call;
mod redis_table;
mod register_function;
mod sandbox;
mod shebang;
mod standalone;

use std::rc::Rc;

use tokio::sync::Notify;

use crate::cluster::Slot;
use crate::resp::Arguments;
use crate::text::sha1;
use crate::text::sha1::DIGEST_BYTES;

pub(crate) use engine::Engine;
pub use functions::{Function, Libraries, Library};
pub use host::Rules;
pub(crate) use host::{Node, Receivers, Run};
pub use shebang::Header;
pub(crate) use shebang::{flags, read_library, rules_of_code};
pub use standalone::Standalone;

/// The SHA-1 digest of a script, which identifies it in EVALSHA.
pub type Digest = [u8; DIGEST_BYTES];

/// The use of a Lua interpreter. Scripts and functions have separate interpreters, as in Redis, so that the global variables of
/// scripts do not exist in functions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Scripts, which EVAL calls.
    Scripts,
    /// Functions of libraries, which FCALL calls.
    Functions,
}

/// A script or function that a client calls.
#[derive(Debug, Clone)]
pub(crate) enum Callee {
    /// A script in the script cache.
    Script(Digest),
    /// A function of a library.
    Function(Rc<Function>),
}

impl Callee {
    /// Which Lua interpreter runs this: scripts and functions have one each.
    pub(crate) fn purpose(&self) -> Purpose {
        match self {
            Self::Script(_) => Purpose::Scripts,
            Self::Function(_) => Purpose::Functions,
        }
    }

    /// The SHA-1 digest of the script, or the name of the function.
    fn name(&self) -> String {
        match self {
            Self::Script(digest) => sha1::hexadecimal(digest),
            Self::Function(function) => function.name.clone(),
        }
    }
}

/// The Lua interpreters with the script cache and the function libraries, and the statistics for INFO.
#[derive(Default)]
pub struct Scripting {
    scripts: Option<Box<Engine>>,
    functions: Option<Box<Engine>>,
    libraries: Libraries,
    /// Set by the owner of a socketless server, who keeps the memory limit in its place.
    pub(crate) lacks_memory: bool,
    /// Signals that a slow script must be continued.
    pub(crate) begun: Rc<Notify>,
    /// The statistics of the interpreters for INFO.
    pub figures: Figures,
}

/// Statistics of the interpreters, which stay available while a script is running.
#[derive(Debug, Clone, Copy, Default)]
pub struct Figures {
    /// The number of bytes that Lua has allocated for scripts.
    pub lua_bytes: usize,
    /// The number of bytes that Lua has allocated for function libraries.
    pub functions_lua_bytes: usize,
    /// The number of scripts in the script cache.
    pub cached: usize,
    /// The memory of the cached scripts, in bytes.
    pub cached_bytes: usize,
}

impl Scripting {
    /// Takes an interpreter out of the server, so that a script can use both.
    pub(crate) fn take(&mut self, purpose: Purpose) -> Result<Box<Engine>, &'static str> {
        let engine = match purpose {
            Purpose::Scripts => self.scripts.take(),
            Purpose::Functions => self.functions.take(),
        };
        match engine {
            Some(engine) => Ok(engine),
            None => Engine::new(purpose).map(Box::new),
        }
    }

    /// Puts an interpreter back and updates the statistics.
    pub(crate) fn put_back(&mut self, engine: Box<Engine>) {
        let lua_bytes = engine.state.used_bytes();
        match engine.purpose {
            Purpose::Scripts => {
                self.figures.lua_bytes = lua_bytes;
                self.figures.cached = engine.scripts.len();
                self.figures.cached_bytes = engine.cached_bytes;
                self.scripts = Some(engine);
            }
            Purpose::Functions => {
                self.figures.functions_lua_bytes = lua_bytes;
                self.functions = Some(engine);
            }
        }
    }

    /// The function libraries.
    #[must_use]
    pub fn libraries(&self) -> &Libraries {
        &self.libraries
    }

    /// Replaces the function libraries, and frees the functions that are no longer needed.
    pub(crate) fn set_libraries(&mut self, libraries: Libraries) {
        self.libraries = libraries;
        if self.libraries.is_empty() {
            self.functions = None;
            self.figures.functions_lua_bytes = 0;
        } else if let Some(engine) = &mut self.functions {
            engine.forget_unused_functions();
        }
    }

    /// Returns whether the script with this SHA-1 digest is cached.
    #[must_use]
    pub fn has(&self, digest: &Digest) -> bool {
        let engine = self.scripts.as_ref();
        engine.is_some_and(|engine| engine.scripts.contains_key(digest))
    }

    /// What a cached script may do according to its flags. Returns `None` if the script is not cached or has no flags.
    pub(crate) fn rules(&self, digest: &Digest) -> Option<Rules> {
        let header = self.scripts.as_ref()?.header(digest)??;
        Some(header.rules)
    }

    /// Removes all scripts from the cache.
    pub fn clear(&mut self) {
        self.scripts = None;
        self.figures = Figures {
            functions_lua_bytes: self.figures.functions_lua_bytes,
            ..Figures::default()
        };
    }
}

/// The result of running a script.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    /// The script has ended and its reply is written. `is_counted` says whether the reply is an error that the error
    /// statistics already include.
    Over { is_counted: bool },
    /// The script is slow. It is suspended and must be continued.
    Suspended,
}

/// The error reply of EVALSHA for a script that is not cached.
pub(crate) const NO_SCRIPT: &str = "NOSCRIPT No matching script. Please use EVAL.";

/// The arguments and limits for one run of a script.
pub(crate) struct Call<'a> {
    pub(crate) keys: Arguments<'a>,
    pub(crate) arguments: Arguments<'a>,
    pub(crate) rules: Rules,
    pub(crate) lacks_memory: bool,
    /// In a cluster, the slot of the declared keys.
    pub(crate) slot: Option<Slot>,
    /// After this number of nanoseconds the script is suspended, and other clients get a BUSY error.
    pub(crate) time_limit_ns: u64,
}
