//! A Lua interpreter: compiles scripts and function libraries, and runs them.

use std::collections::{HashMap, VecDeque};
use std::ffi::{CStr, c_int};
use std::rc::Rc;

use super::convert::{self, answer};
use super::functions::Function;
use super::host::{Host, Node, Rules, Run};
use super::lua_state::{self, KILLED, State};
use super::redis_table::{OWN, push_functions, push_loading, push_redis};
use super::sandbox::GUARDS;
use super::shebang::{self, Header};
use super::{Call, Callee, Digest, NO_SCRIPT, Progress, Purpose, library};
use crate::resp::reply::Protocol;
use crate::resp::{Arguments, Reply};
use crate::text::sha1;

const SANDBOX: &[u8] = include_bytes!("sandbox.lua");

/// Position in the Lua stack of the function that adds details to errors. This value and the next five always stay in the stack.
pub(super) const COMPLETE: usize = 1;
/// Position in the Lua stack of the table with the global variables.
pub(super) const GLOBALS: usize = 2;
/// Position in the Lua stack of the metatable through which Lua code reads the global variables.
pub(super) const ACCESS: usize = 3;
/// Position in the Lua stack of the table with the global variables for the code of a function library while it is loaded.
const LOADING: usize = 4;
/// Position in the Lua stack of the text `KEYS`, the name of a global variable.
const KEYS: usize = 5;
/// Position in the Lua stack of the text `ARGV`, the name of a global variable.
const ARGV: usize = 6;

/// Estimated memory for a cached script in addition to its text, in bytes.
const SCRIPT_BYTES: usize = 64;

/// Maximum number of cached scripts from EVAL. Scripts from SCRIPT LOAD are never removed, since clients rely on them.
const EVAL_SCRIPTS_MAX: usize = 500;

/// If Lua has allocated more bytes than this, no further scripts are compiled.
const COMPILING_BYTES_MAX: usize = 1 << 29;

/// The error of a function library whose code runs for too long while it is loaded.
const LOADING_TIMEOUT: &CStr = c"FUNCTION LOAD timeout";

/// A Lua interpreter, with the script cache or the functions of libraries.
pub(crate) struct Engine {
    pub(super) purpose: Purpose,
    pub(super) state: State,
    /// The functions that the interpreter keeps for libraries.
    functions: Vec<Rc<Function>>,
    pub(super) scripts: HashMap<Digest, Script>,
    /// Scripts from EVAL in the order in which they will be considered for removal.
    eval_scripts: VecDeque<Digest>,
    pub(super) cached_bytes: usize,
    run: Run,
}

/// A script in the script cache.
pub(super) struct Script {
    function: c_int,
    header: Option<Header>,
    bytes: usize,
    /// Whether SCRIPT LOAD has loaded the script, so that it stays in the cache.
    is_loaded: bool,
    /// Whether the script has been called since it was last considered for removal.
    has_run: bool,
}

impl Engine {
    pub(super) fn new(purpose: Purpose) -> Result<Self, &'static str> {
        const FAILED: &str = "ERR Lua cannot be started";
        let mut state = State::new().ok_or(FAILED)?;
        let stack = state.stack();
        stack.truncate(0);
        if !stack.load(SANDBOX, c"=sandbox") {
            return Err(FAILED);
        }
        let native: Vec<_> = GUARDS.iter().chain(OWN).copied().collect();
        push_functions(stack, &native);
        let table = stack.len();
        stack.push_bytes(b"libraries");
        library::push(stack);
        stack.push_bytes(b"redis");
        push_redis(stack, purpose);
        stack.set(table + 2);
        stack.set(table);
        stack.push_bytes(b"loading");
        push_loading(stack);
        stack.set(table);
        if !state.call(None, 1, 5, 0) {
            return Err(FAILED);
        }
        let stack = state.stack();
        stack.replace_globals();
        if purpose == Purpose::Functions {
            // Redis has these global variables only in scripts.
            for name in ["os", "__redis__err__handler"] {
                stack.push_bytes(name.as_bytes());
                stack.push_nil();
                stack.set(GLOBALS);
            }
        }
        stack.push_bytes(b"KEYS");
        stack.push_bytes(b"ARGV");
        Ok(Self {
            purpose,
            state,
            functions: Vec::new(),
            scripts: HashMap::new(),
            eval_scripts: VecDeque::new(),
            cached_bytes: 0,
            run: Run::default(),
        })
    }

    /// Compiles and caches a script, unless it is already cached. `stays` is set for SCRIPT LOAD, whose scripts are never
    /// removed.
    pub(crate) fn load(&mut self, code: &[u8], stays: bool) -> Result<Digest, Vec<u8>> {
        let digest = sha1::digest(code);
        if let Some(script) = self.scripts.get_mut(&digest) {
            script.is_loaded |= stays;
            return Ok(digest);
        }
        let (header, body) = shebang::read(code)?;
        if let Some(name) = header.as_ref().and_then(|header| header.name.as_ref()) {
            return Err(format!("ERR Unknown lua shebang option: name={name}").into());
        }
        self.compile(body)?;
        let script = Script {
            function: self.state.stack().keep(),
            header,
            bytes: code.len() + SCRIPT_BYTES,
            is_loaded: stays,
            // The script is about to be called, so it must not be the next one that is removed from the cache.
            has_run: true,
        };
        self.cached_bytes += script.bytes;
        self.scripts.insert(digest, script);
        if !stays {
            self.eval_scripts.push_back(digest);
            self.remove_eval_scripts();
        }
        Ok(digest)
    }

    /// Compiles Lua code and pushes it as a function.
    fn compile(&mut self, code: &[u8]) -> Result<(), Vec<u8>> {
        let (name, failure, too_much) = match self.purpose {
            Purpose::Scripts => (
                c"@user_script",
                "ERR Error compiling script (new function): ",
                "ERR the cached scripts take too much memory: SCRIPT FLUSH",
            ),
            Purpose::Functions => (
                c"@user_function",
                "ERR Error compiling function: ",
                "ERR the function libraries take too much memory: delete one with FUNCTION DELETE",
            ),
        };
        if self.state.used_bytes() > COMPILING_BYTES_MAX {
            self.state.stack().collect_garbage();
            if self.state.used_bytes() > COMPILING_BYTES_MAX {
                return Err(too_much.into());
            }
        }
        let stack = self.state.stack();
        if stack.load(code, name) {
            return Ok(());
        }
        let text = stack.bytes(stack.len()).unwrap_or_default();
        let text = [failure.as_bytes(), text].concat();
        stack.truncate(ARGV);
        Err(text)
    }

    /// Runs the code of a function library, and returns the functions that the code registers. `code` is the source code without
    /// its first line, and may run for `time_limit_ns`.
    pub(crate) fn load_library(
        &mut self,
        node: &mut dyn Node,
        code: &[u8],
        time_limit_ns: u64,
    ) -> Result<Vec<Rc<Function>>, Vec<u8>> {
        self.forget_unused_functions();
        self.compile(code)?;
        self.run.begin(Rules::default(), false);
        self.run.registered = Some(Vec::new());
        self.show_globals(LOADING);
        let mut host = Host::new(node, &mut self.run);
        let mut progress = self.state.start(&mut host, 0, 1, COMPLETE, time_limit_ns);
        if progress == lua_state::Progress::Suspended {
            self.state.kill(LOADING_TIMEOUT);
            progress = self.state.resume(Some(&mut host), u64::MAX);
        }
        let registered = self.run.registered.take().unwrap_or_default();
        self.functions.extend(registered.iter().cloned());
        let stack = self.state.stack();
        let outcome = match progress {
            lua_state::Progress::Done(true) if registered.is_empty() => {
                Err(b"ERR No functions registered".to_vec())
            }
            lua_state::Progress::Done(true) => Ok(registered),
            _ => Err([b"ERR Error registering functions: ", &error_text(stack)[..]].concat()),
        };
        stack.truncate(ARGV);
        self.show_globals(GLOBALS);
        outcome
    }

    /// Makes Lua code see the global variables in the table at position `table` of the Lua stack.
    fn show_globals(&mut self, table: usize) {
        let stack = self.state.stack();
        stack.push_bytes(b"__index");
        stack.push_copy(table);
        stack.set(ACCESS);
    }

    /// Frees the functions to which no library refers any more.
    pub(super) fn forget_unused_functions(&mut self) {
        let stack = self.state.stack();
        self.functions.retain(|function| {
            let is_used = Rc::strong_count(function) > 1;
            if !is_used {
                stack.forget(function.callback);
            }
            is_used
        });
    }

    /// Removes scripts from EVAL if there are more than [`EVAL_SCRIPTS_MAX`]. A script that has been called since it was last
    /// considered gets another chance (the clock algorithm).
    fn remove_eval_scripts(&mut self) {
        while self.eval_scripts.len() > EVAL_SCRIPTS_MAX {
            let Some(oldest) = self.eval_scripts.pop_front() else {
                return;
            };
            match self.scripts.get_mut(&oldest) {
                Some(script) if script.is_loaded => {}
                Some(script) if script.has_run => {
                    script.has_run = false;
                    self.eval_scripts.push_back(oldest);
                }
                Some(script) => {
                    self.cached_bytes -= script.bytes;
                    self.state.stack().forget(script.function);
                    self.scripts.remove(&oldest);
                }
                None => {}
            }
        }
    }

    /// Returns the `#!` line of a cached script, if it has one. The outer `None` means that the script is not cached.
    pub(crate) fn header(&self, digest: &Digest) -> Option<Option<&Header>> {
        let script = self.scripts.get(digest)?;
        Some(script.header.as_ref())
    }

    /// Calls a script or function. If it ends within the time limit, its reply is written.
    pub(crate) fn run(
        &mut self,
        node: &mut dyn Node,
        reply: &mut Reply,
        callee: &Callee,
        call: &Call<'_>,
    ) -> Result<Progress, Vec<u8>> {
        let stack = self.state.stack();
        let arguments = match callee {
            Callee::Script(digest) => {
                let script = self.scripts.get_mut(digest).ok_or(NO_SCRIPT)?;
                script.has_run = true;
                for (name, words) in [(KEYS, &call.keys), (ARGV, &call.arguments)] {
                    stack.push_copy(name);
                    push_words(stack, words);
                    stack.set(GLOBALS);
                }
                stack.push_kept(script.function);
                0
            }
            Callee::Function(function) => {
                stack.push_kept(function.callback);
                push_words(stack, &call.keys);
                push_words(stack, &call.arguments);
                2
            }
        };
        self.run.begin(call.rules, call.lacks_memory);
        self.run.slot = call.slot;
        let mut host = Host::new(node, &mut self.run);
        let limit_ns = call.time_limit_ns;
        let call = self
            .state
            .start(&mut host, arguments, 1, COMPLETE, limit_ns);
        let types = host.run.protocol;
        Ok(conclude(&mut self.state, call, callee, reply, types))
    }

    /// Continues a suspended script for about `time_limit_ns`.
    pub(crate) fn resume(
        &mut self,
        node: &mut dyn Node,
        reply: &mut Reply,
        callee: &Callee,
        time_limit_ns: u64,
    ) -> Progress {
        let mut host = Host::new(node, &mut self.run);
        let call = self.state.resume(Some(&mut host), time_limit_ns);
        let types = host.run.protocol;
        conclude(&mut self.state, call, callee, reply, types)
    }

    /// Whether the running script has written data, so that it must not be killed.
    pub(crate) fn has_written(&self) -> bool {
        self.run.has_written
    }

    /// Ends a suspended script with an error.
    pub(crate) fn kill(&mut self) {
        self.state.kill(KILLED);
    }
}

/// Writes the reply of a script, if the script has ended.
fn conclude(
    state: &mut State,
    call: lua_state::Progress,
    callee: &Callee,
    reply: &mut Reply,
    types: Protocol,
) -> Progress {
    let lua_state::Progress::Done(is_fine) = call else {
        return Progress::Suspended;
    };
    let stack = state.stack();
    if !is_fine {
        complete_error(stack, callee);
    }
    let is_counted = answer(stack, reply, types);
    stack.truncate(ARGV);
    Progress::Over { is_counted }
}

/// Pushes a Lua table with these words.
fn push_words(stack: &mut lua_state::Stack, words: &Arguments<'_>) {
    stack.push_table(words.len(), 0);
    let table = stack.len();
    for (before, word) in words.iter().enumerate() {
        stack.push_bytes(word);
        stack.set_element(table, before + 1);
    }
}

/// Returns the text of the error at the top of the Lua stack.
pub(super) fn error_text(stack: &mut lua_state::Stack) -> Vec<u8> {
    let error = stack.len();
    // If the error is not a table, Lua itself has run out of memory or stack space.
    if let Some(text) = stack.bytes(error) {
        return [b"ERR ", text].concat();
    }
    stack.get_field(error, b"err");
    let text = stack.text(error + 1);
    stack.truncate(error);
    text.unwrap_or_else(|| b"ERR unknown error".to_vec())
}

/// Adds the name of the script or function and the line number to the error at the top of the Lua stack, if there is a line.
fn complete_error(stack: &mut lua_state::Stack, callee: &Callee) {
    let error = stack.len();
    let mut text = error_text(stack);
    stack.get_field(error, b"source");
    stack.get_field(error, b"line");
    if let (Some(source), Some(line)) = (stack.text(error + 1), stack.text(error + 2)) {
        let name = callee.name();
        text.extend(
            [
                b" script: ",
                name.as_bytes(),
                b", on ",
                &source,
                b":",
                &line,
                b".",
            ]
            .concat(),
        );
    }
    stack.truncate(error);
    stack.get_field(error, b"ignore_error_stats_update");
    let is_counted = stack.boolean(error + 1);
    stack.truncate(error - 1);
    convert::push_error(stack, &text, is_counted);
}
