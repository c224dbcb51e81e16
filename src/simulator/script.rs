//! An eviction policy that the user has written in Lua. Each cache has an interpreter of its own.

use std::path::Path;
use std::sync::OnceLock;

use embedded_server::scripting::Standalone;
use eviction::SimulatedEviction;

use super::by_key::ByKey;
use super::watchdog::Watchdog;
use cachebench_model::limits;
use cachebench_support::input::read_text;

#[derive(Clone, Copy)]
enum Function {
    Insert,
    Access,
    Evict,
    Remove,
    Init,
    Miss,
}

/// In the order of [`Function`]. Those from `init` on are optional.
const NAMES: [&str; 6] = ["insert", "access", "evict", "remove", "init", "miss"];

#[derive(Debug, PartialEq)]
pub struct Script {
    pub(super) path: String,
    code: String,
    /// The functions of a policy return no errors, so the simulation looks here.
    pub(super) failure: OnceLock<String>,
}

impl Script {
    /// A script stays in memory until the program ends, so that the settings of caches can be copied.
    pub(super) fn read(path: &str) -> Result<&'static Self, String> {
        let code = read_text(Path::new(path), limits::FILE_BYTES, "a policy")
            .map_err(|error| error.to_string())?;
        Self::of(path.trim_start_matches("./"), code)
    }

    fn of(path: &str, code: String) -> Result<&'static Self, String> {
        let script = Self {
            path: path.to_owned(),
            code,
            failure: OnceLock::new(),
        };
        let mut lua = Watchdog::new(path.to_owned())
            .during(1, || Standalone::load(&script.code, &NAMES, 0))
            .map_err(|why| format!("{path}, {why}"))?;
        if let Some(missing) =
            (0..Function::Init as usize).find(|function| lua.line_of(*function).is_none())
        {
            return Err(format!(
                "{path} has no function `{}`; define insert, access, evict and remove without `local`, as in the example of `cachebench init policy.lua`",
                NAMES[missing]
            ));
        }
        Ok(Box::leak(Box::new(script)))
    }

    /// `room` is in keys or bytes.
    pub(super) fn start(&'static self, room: u64, seed: u64) -> impl SimulatedEviction {
        let mut policy = Scripted {
            script: self,
            lua: None,
            lines: [None; NAMES.len()],
            watchdog: Watchdog::new(self.path.clone()),
            is_present: ByKey::default(),
            keys: 0,
            next_size: 1,
        };
        match policy
            .watchdog
            .during(1, || Standalone::load(&self.code, &NAMES, seed))
        {
            Ok(mut lua) => {
                policy.lines = std::array::from_fn(|function| lua.line_of(function));
                policy.lua = Some(lua);
            }
            Err(why) => policy.fail(&why),
        }
        policy.call(Function::Init, None, Some(room));
        policy
    }
}

struct Scripted {
    script: &'static Script,
    /// `None` after an error.
    lua: Option<Standalone>,
    /// The first line of each function that the script has.
    lines: [Option<i32>; NAMES.len()],
    watchdog: Watchdog,
    is_present: ByKey<bool>,
    keys: u64,
    next_size: u64,
}

impl Scripted {
    /// A script gets the keys numbered from 1, as Lua's arrays are.
    fn call(&mut self, function: Function, key: Option<u32>, size: Option<u64>) -> Option<f64> {
        // Each other cache would take its time to find the same endless loop.
        if self.script.failure.get().is_some() {
            return None;
        }
        let key = key.map(|key| f64::from(key) + 1.0);
        let size = size.map(|size| size as f64);
        let line = self.lines[function as usize]?;
        let lua = self.lua.as_mut()?;
        let result = self
            .watchdog
            .during(line, || lua.call(function as usize, key, size));
        result.inspect_err(|why| self.fail_in(function, why)).ok()?
    }

    /// Lua knows no line after a tail call or without memory, so the function's first one stands in.
    #[cold]
    fn fail_in(&mut self, function: Function, why: &str) {
        match self.lines[function as usize] {
            Some(line) if !why.starts_with("line ") => self.fail(&format!("line {line}: {why}")),
            _ => self.fail(why),
        }
    }

    #[cold]
    fn fail(&mut self, why: &str) {
        self.script
            .failure
            .get_or_init(|| format!("{}, {why}", self.script.path));
        self.lua = None;
    }

    fn forget(&mut self, key: u32) {
        self.keys -= u64::from(self.is_present.set(key, false));
    }
}

impl SimulatedEviction for Scripted {
    fn contains(&self, key: u32) -> bool {
        self.is_present.get(key)
    }

    fn on_miss(&mut self, key: u32, size: u64) {
        self.next_size = size;
        self.call(Function::Miss, Some(key), Some(size));
    }

    fn insert(&mut self, key: u32) {
        self.is_present.set(key, true);
        self.keys += 1;
        self.call(Function::Insert, Some(key), Some(self.next_size));
    }

    fn on_access(&mut self, key: u32) {
        self.call(Function::Access, Some(key), None);
    }

    fn remove(&mut self, key: u32) {
        self.forget(key);
        self.call(Function::Remove, Some(key), None);
    }

    fn evict(&mut self) -> Option<u32> {
        if self.keys == 0 {
            return None;
        }
        let returned = self.call(Function::Evict, None, None);
        let key = returned.map_or(0, |number| (number - 1.0) as u32);
        if returned == Some(f64::from(key) + 1.0) && self.contains(key) {
            self.forget(key);
            return Some(key);
        }
        if self.script.failure.get().is_some() {
            return None;
        }
        let what = returned.map_or("no key".to_owned(), |number| {
            format!("{number}, which is not in the cache")
        });
        self.fail_in(Function::Evict, &format!("`evict` has returned {what}; return a key that was inserted, and neither evicted nor removed since"));
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{CacheSetting, CacheSize, Policy, simulate};

    fn misses(policy: Policy, size: CacheSize) -> Result<u64, String> {
        let text = "keys: 300\nphases: [ mix: { operations: { get: 8, set: 1, del: 1 }, keys: zipfian, on_miss: set, count: 5000 } ]";
        let plan = cachebench_workload::parse(text).unwrap();
        let setting = CacheSetting {
            policy,
            size,
            parameters: Default::default(),
        };
        let recording = simulate(&plan, &Default::default(), &[setting], 1.0, Vec::new());
        Ok(recording.map_err(|error| error.to_string())?.variants[0]
            .reads()
            .misses)
    }

    #[test]
    fn the_example_has_the_misses_of_sieve() {
        for size in [
            CacheSize::Keys(1),
            CacheSize::Keys(30),
            CacheSize::Bytes {
                bytes: 5000,
                server: None,
            },
        ] {
            let [script, sieve] = ["../../workloads/policy.lua", "sieve"]
                .map(|name| misses(Policy::named(name).unwrap(), size).unwrap());
            assert_eq!(script, sieve, "{size}");
        }
    }

    #[test]
    fn an_error_has_its_line() {
        for (body, expected) in [
            ("return 999", "line 2: `evict` has returned 999, which"),
            ("return", "line 2: `evict` has returned no key"),
            ("return {} + 1", "line 3: attempt to perform arithmetic"),
            (
                "return io.open('x')",
                "line 3: Script attempted to access nonexistent global variable 'io'",
            ),
            (
                "while true do pcall(function() while true do end end) end",
                "line 2: this call does not end",
            ),
            ("while true do end", "line 3: this call does not end"),
            (
                "local function spin() while true do end end xpcall(spin, spin)",
                "line 3: this call does not end",
            ),
            (
                "xpcall(error, function() while true do end end)",
                "line 3: this call does not end",
            ),
            ("return )", "line 3: unexpected symbol"),
        ] {
            let code = format!(
                "function insert() end access = insert remove = insert\nfunction evict()\n{body}\nend"
            );
            let error = Script::of("a.lua", code)
                .and_then(|script| misses(Policy::Script(script), CacheSize::Keys(9)))
                .unwrap_err();
            assert!(error.starts_with(&format!("a.lua, {expected}")), "{error}");
        }
    }
}
