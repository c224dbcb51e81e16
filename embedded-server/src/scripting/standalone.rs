//! Runs a script in the sandbox without a server, and calls its global functions with numbers.

use std::borrow::Cow;

use rand::SeedableRng as _;
use rand::rngs::StdRng;

use super::Purpose;
use super::engine::{ACCESS, COMPLETE, Engine, GLOBALS, error_text};
use super::host::{Host, Node, Run};
use super::lua_state::{Kind, State};
use crate::log::Level;
use crate::resp::{Arguments, Reply};

/// A call with more Lua instructions is taken for an endless loop. Unlike a time, this is the same on every machine.
const INSTRUCTIONS_MAX: u32 = 200_000_000;

struct NoServer(StdRng);

impl Node for NoServer {
    fn call(
        &mut self,
        _: &Arguments<'_>,
        _: &mut Run,
        _: &mut Reply,
    ) -> Option<Cow<'static, [u8]>> {
        Some(Cow::Borrowed(b"ERR this script has no server to call"))
    }

    fn is_permitted(&self, _: &Arguments<'_>) -> Option<bool> {
        None
    }

    fn log(&self, _: Level, _: &str) {}

    fn random(&mut self) -> &mut StdRng {
        &mut self.0
    }

    fn now_us(&self) -> u64 {
        0
    }
}

/// A loaded script. Its errors are texts such as `line 3: attempt to index a nil value`.
pub struct Standalone {
    state: State,
    node: NoServer,
    run: Run,
    /// The positions of its first and last function in the Lua stack.
    first: usize,
    top: usize,
}

// SAFETY: `run` gets shared pointers only from a server or a function library, and this script has neither.
unsafe impl Send for Standalone {}

impl Standalone {
    /// Runs `code`, and finds the functions with these `names`. They are global, or fields of the table that it returns.
    pub fn load(code: &str, names: &[&str], seed: u64) -> Result<Self, String> {
        let mut state = Engine::new(Purpose::Scripts)?.state;
        let stack = state.stack();
        // The interpreter is not shared, so the script may define global variables.
        stack.push_bytes(b"__newindex");
        stack.push_copy(GLOBALS);
        stack.set(ACCESS);
        let returned = stack.len() + 1;
        let is_compiled =
            stack.reserve(names.len() + 20) && stack.load(code.as_bytes(), c"@script");
        let mut script = Self {
            state,
            node: NoServer(StdRng::seed_from_u64(seed)),
            run: Run::default(),
            first: returned + 1,
            top: returned + names.len(),
        };
        if !is_compiled || !script.run(0) {
            return Err(script.error());
        }
        let stack = script.state.stack();
        let table = if stack.kind(returned) == Kind::Table {
            returned
        } else {
            GLOBALS
        };
        for name in names {
            stack.get_field(table, name.as_bytes());
        }
        Ok(script)
    }

    /// The line in which a function begins, if the script has it. `function` is an index of the names.
    pub fn line_of(&mut self, function: usize) -> Option<i32> {
        self.state
            .stack()
            .first_line(self.first.saturating_add(function).min(self.top + 1))
    }

    /// Returns the function's result, if that is a number.
    pub fn call(
        &mut self,
        function: usize,
        first: Option<f64>,
        second: Option<f64>,
    ) -> Result<Option<f64>, String> {
        let stack = self.state.stack();
        stack.truncate(self.top);
        stack.push_copy(self.first.saturating_add(function).min(self.top + 1));
        let mut arguments = 0;
        for number in first.into_iter().chain(second) {
            stack.push_number(number);
            arguments += 1;
        }
        if !self.run(arguments) {
            return Err(self.error());
        }
        let stack = self.state.stack();
        Ok((stack.kind(self.top + 1) == Kind::Number).then(|| stack.number(self.top + 1)))
    }

    fn run(&mut self, arguments: usize) -> bool {
        let mut host = Host::new(&mut self.node, &mut self.run);
        self.state.limit_instructions(INSTRUCTIONS_MAX);
        self.state.call(Some(&mut host), arguments, 1, COMPLETE)
    }

    /// Describes the error at the top of the Lua stack.
    #[cold]
    fn error(&mut self) -> String {
        let stack = self.state.stack();
        let error = stack.len();
        let text = String::from_utf8_lossy(&error_text(stack)).into_owned();
        let text = text.trim_start_matches("ERR ");
        stack.get_field(error, b"line");
        match (text.strip_prefix("script:"), stack.number(error + 1)) {
            (Some(placed), _) => format!("line {placed}"),
            (None, line) if line > 0.0 => format!("line {line}: {text}"),
            (None, _) => text.to_owned(),
        }
    }
}
