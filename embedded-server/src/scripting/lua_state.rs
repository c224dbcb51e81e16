//! A safe interface to Lua 5.1: the interpreter state, its memory limit, and values on its stack.
//!
//! Lua raises errors with `longjmp`, which skips Rust stack frames without dropping their values. The following rules prevent
//! that, and make the rest of the scripting code safe Rust:
//!
//! 1. Lua's allocator refuses memory only while the interpreter is running, and not during a [`Native`] function or outside of
//!    scripts. Since there are no finalizers and tables are only accessed raw, the functions used here cannot raise errors then.
//! 2. A native function raises an error by returning [`Raised`]. [`enter`] then calls `lua_error` with no value left to drop.
//! 3. A native function does not call back into Lua, so there is at most one reference to the [`Host`].
//! 4. Stack positions are counted from the bottom. Reading above the top gives nil.
//! 5. There is room for 20 values above the arguments of a function. Code that needs more calls [`Stack::reserve`].

use std::alloc::{self, Layout, handle_alloc_error};
use std::any::Any;
use std::cell::Cell;
use std::ffi::{CStr, c_char, c_int, c_void};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::ptr;

use corosensei::{Coroutine, CoroutineResult, Yielder};
use mlua_sys as lua;

use super::coroutine_stack::FiberStack;
use super::host::Host;
use crate::clock::Stopwatch;

/// The alignment in bytes of everything that Lua allocates.
const ALIGNMENT: usize = 16;

/// Maximum memory of the Lua interpreter in bytes.
const MEMORY_BYTES_MAX: usize = 1 << 30;

/// The error that ends a script after SCRIPT KILL, and a function after FUNCTION KILL.
pub(super) const KILLED: &CStr = c"Script killed by user with SCRIPT KILL...";

const ENDLESS: &CStr = c"this call does not end; look for an endless loop";

/// One instruction can call a library function that takes long, so a script whose instructions are limited also ends after this time.
const LIMITED_NS_MAX: u64 = 10_000_000_000;

/// A function that scripts can call. Its arguments are on the Lua stack. It pushes its results and returns their
/// number.
pub(super) type Native = fn(&mut Stack, &mut Host<'_>) -> Result<usize, Raised>;

/// A Lua error. The error value is at the top of the Lua stack.
#[derive(Debug)]
pub(super) struct Raised;

/// The type of a Lua value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Nil,
    Boolean,
    Number,
    String,
    Table,
    Function,
    LightUserdata,
    /// A value of another type, such as a coroutine.
    Other,
}

/// The result of running a script.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    /// The script has ended; `true` means without an error.
    Done(bool),
    /// The script is slow. It is suspended and must be continued.
    Suspended,
}

/// A script that can be suspended.
type Fiber = Coroutine<(), (), c_int, FiberStack>;

/// The number of Lua instructions after which the interpreter calls the hook [`check`], which suspends slow scripts.
const INSTRUCTIONS: c_int = 100_000;

/// The state that the interpreter shares with Lua's allocator and with native functions.
#[derive(Default)]
struct Shared {
    used_bytes: Cell<usize>,
    /// Whether the interpreter is running, so that the allocator may refuse memory.
    may_refuse: Cell<bool>,
    /// The pointer to the [`Host`], with which the running script uses the server. Null while a native function uses
    /// the host.
    host: Cell<*mut c_void>,
    /// The object with which [`check`] suspends the running script, if the script runs on a stack of its own.
    yielder: Cell<Option<ptr::NonNull<Yielder<(), ()>>>>,
    /// Measures the running time of a script. The measurement starts with the first call of [`check`], so that short
    /// scripts do not read the clock.
    since: Cell<Option<Stopwatch>>,
    /// How long the script may run before other clients are served, in nanoseconds.
    time_limit_ns: Cell<u64>,
    /// The error with which the script ends at the next check, if it has been killed.
    killed: Cell<Option<&'static CStr>>,
    /// How many more calls of [`check`] the script survives, if its instructions are limited.
    checks_left: Cell<Option<u32>>,
    /// A panic in a native function, which is resumed after Lua's stack frames have been left.
    panic: Cell<Option<Box<dyn Any + Send>>>,
}

/// A Lua interpreter. It is closed when this value is dropped.
pub(super) struct State {
    stack: Stack,
    shared: *mut Shared,
    fiber: Option<Fiber>,
    /// A free stack on which the next script can run.
    spare: Option<FiberStack>,
}

/// The stack of a Lua thread, which contains the arguments and results of functions.
pub(super) struct Stack(*mut lua::lua_State);

// SAFETY: Rust's borrowing rules ensure that only one thread uses the interpreter at a time, and Lua has no
// thread-local data.
unsafe impl Send for State {}

impl State {
    /// Creates an interpreter with Lua's standard libraries. Returns `None` if there is not enough memory.
    pub(super) fn new() -> Option<Self> {
        let shared = Box::into_raw(Box::<Shared>::default());
        // SAFETY: `allocate` gets the pointer that it expects, which is valid until the interpreter is closed.
        let state = unsafe { lua::lua_newstate(allocate, shared.cast()) };
        if state.is_null() {
            // SAFETY: the pointer `shared` came from a box, and nothing else refers to it.
            drop(unsafe { Box::from_raw(shared) });
            return None;
        }
        let libraries: [(unsafe extern "C-unwind" fn(*mut lua::lua_State) -> c_int, _); 5] = [
            (lua::luaopen_base, c""),
            (lua::luaopen_table, c"table"),
            (lua::luaopen_string, c"string"),
            (lua::luaopen_math, c"math"),
            (lua::luaopen_debug, c"debug"),
        ];
        for (open, name) in libraries {
            // SAFETY: the allocator does not refuse memory here, so no error is raised. Each call leaves the Lua stack
            // unchanged.
            unsafe {
                lua::lua_pushcclosure(state, open, 0);
                lua::lua_pushstring_(state, name.as_ptr());
                lua::lua_call(state, 1, 0);
            }
        }
        let mut stack = Stack(state);
        stack.watch();
        Some(Self {
            stack,
            shared,
            fiber: None,
            spare: None,
        })
    }

    /// Returns the Lua stack. Only possible while no script is running.
    pub(super) fn stack(&mut self) -> &mut Stack {
        &mut self.stack
    }

    /// Returns how many bytes Lua has allocated.
    pub(super) fn used_bytes(&self) -> usize {
        self.shared().used_bytes.get()
    }

    fn shared(&self) -> &Shared {
        // SAFETY: `shared` is valid as long as the interpreter, and there are only shared references to it.
        unsafe { &*self.shared }
    }

    /// Like [`State::call`], for a script. The script runs on a stack of its own and is suspended after
    /// `time_limit_ns`.
    pub(super) fn start(
        &mut self,
        host: &mut Host<'_>,
        arguments: usize,
        results: usize,
        handler: usize,
        time_limit_ns: u64,
    ) -> Progress {
        let Some(memory) = self.spare.take().or_else(FiberStack::new) else {
            return Progress::Done(self.call(Some(host), arguments, results, handler));
        };
        let (state, shared) = (self.stack.0, self.shared);
        self.fiber = Some(Fiber::with_stack(memory, move |yielder, ()| {
            // SAFETY: `state` and `shared` stay valid until the coroutine has ended, and `lua_pcall` catches errors.
            unsafe {
                (*shared).yielder.set(Some(ptr::NonNull::from(yielder)));
                let status = lua::lua_pcall(state, count(arguments), count(results), at(handler));
                (*shared).yielder.set(None);
                status
            }
        }));
        self.resume(Some(host), time_limit_ns)
    }

    /// Continues a suspended script. It is suspended again after `time_limit_ns`.
    pub(super) fn resume(&mut self, host: Option<&mut Host<'_>>, time_limit_ns: u64) -> Progress {
        let Some(mut fiber) = self.fiber.take() else {
            return Progress::Done(false);
        };
        let shared = self.shared();
        shared.since.set(None);
        shared.time_limit_ns.set(time_limit_ns);
        self.enter(host);
        let status = match fiber.resume(()) {
            CoroutineResult::Return(status) => status,
            CoroutineResult::Yield(()) => {
                self.leave();
                self.fiber = Some(fiber);
                return Progress::Suspended;
            }
        };
        self.spare = Some(fiber.into_stack());
        Progress::Done(self.end(status))
    }

    /// Makes scripts end with an error after about this many more instructions.
    pub(super) fn limit_instructions(&mut self, instructions: u32) {
        self.shared().since.set(None);
        self.shared()
            .checks_left
            .set(Some(instructions / INSTRUCTIONS as u32));
    }

    /// Makes a suspended script end with the error `text` when it is continued.
    pub(super) fn kill(&mut self, text: &'static CStr) {
        self.shared().killed.set(Some(text));
    }

    fn enter(&self, host: Option<&mut Host<'_>>) {
        let host = host.map_or(ptr::null_mut(), |host| ptr::from_mut(host).cast());
        self.shared().host.set(host);
        self.shared().may_refuse.set(true);
    }

    fn leave(&self) {
        self.shared().may_refuse.set(false);
        self.shared().host.set(ptr::null_mut());
    }

    /// Cleans up after a call of a Lua function. Returns whether the function ended without an error.
    fn end(&mut self, status: c_int) -> bool {
        self.leave();
        if self.shared().killed.take().is_some() {
            self.stack.watch();
        }
        if let Some(panic) = self.shared().panic.take() {
            resume_unwind(panic);
        }
        if status == lua::LUA_ERRMEM {
            self.stack.collect_garbage();
        }
        status == lua::LUA_OK
    }

    /// Calls the function that is on the Lua stack below its `arguments`. Leaves `results` values on the stack or,
    /// after an error, the one value that the error handler at position `handler` has returned. Returns whether there
    /// was no error.
    pub(super) fn call(
        &mut self,
        host: Option<&mut Host<'_>>,
        arguments: usize,
        results: usize,
        handler: usize,
    ) -> bool {
        self.enter(host);
        // SAFETY: `lua_pcall` catches errors. The host is valid during the call, and nothing else uses it meanwhile.
        let status =
            unsafe { lua::lua_pcall(self.stack.0, count(arguments), count(results), at(handler)) };
        self.end(status)
    }
}

impl Drop for State {
    fn drop(&mut self) {
        // A suspended script has nothing to drop, but its coroutine must be unwound.
        while self.fiber.is_some() {
            self.kill(KILLED);
            self.resume(None, u64::MAX);
        }
        // SAFETY: `new` has created the interpreter and `shared`. Closing the interpreter frees its memory, for which
        // the allocator needs `shared`.
        unsafe {
            lua::lua_close(self.stack.0);
            drop(Box::from_raw(self.shared));
        }
    }
}

/// A hook that the interpreter calls regularly. Suspends a slow script, and ends a script that was killed.
unsafe extern "C-unwind" fn check(state: *mut lua::lua_State, _: *mut lua::lua_Debug) {
    // SAFETY: `lua_getallocf` returns the pointer that was given to `lua_newstate`. No Rust value needs to be dropped
    // when the error is raised. The yielder is valid, since this function runs on the stack of its coroutine.
    unsafe {
        let mut shared = ptr::null_mut();
        lua::lua_getallocf(state, &raw mut shared);
        let shared = &*shared.cast::<Shared>();
        let since = shared.since.get().unwrap_or_else(Stopwatch::start);
        shared.since.set(Some(since));
        match shared.checks_left.get() {
            Some(left) if left == 0 || since.elapsed_ns() > LIMITED_NS_MAX => {
                shared.killed.set(Some(ENDLESS))
            }
            left => shared.checks_left.set(left.map(|left| left - 1)),
        }
        if shared.killed.get().is_none() {
            let yielder = shared.yielder.get();
            if let Some(yielder) =
                yielder.filter(|_| since.elapsed_ns() >= shared.time_limit_ns.get())
            {
                yielder.as_ref().suspend(());
            }
        }
        if let Some(text) = shared.killed.get() {
            // From now on every line of the script raises the error that ends it, so that the script cannot catch the
            // error and continue.
            lua::lua_sethook(state, Some(check), lua::LUA_MASKLINE, 0);
            lua::lua_pushstring_(state, text.as_ptr());
            lua::lua_error(state);
        }
    }
}

/// Lua's allocator. Counts the allocated memory, and refuses to exceed the limit while a script is running.
unsafe extern "C" fn allocate(
    shared: *mut c_void,
    block: *mut c_void,
    old_bytes: usize,
    new_bytes: usize,
) -> *mut c_void {
    // SAFETY: `shared` is the pointer that was given to `lua_newstate`.
    let shared = unsafe { &*shared.cast::<Shared>() };
    let others = shared.used_bytes.get().saturating_sub(old_bytes);
    let grows = new_bytes > old_bytes;
    if grows && shared.may_refuse.get() && others + new_bytes > MEMORY_BYTES_MAX {
        return ptr::null_mut();
    }
    let layout = |bytes| Layout::from_size_align(bytes, ALIGNMENT);
    let (Ok(old), Ok(new)) = (layout(old_bytes), layout(new_bytes)) else {
        return ptr::null_mut();
    };
    // SAFETY: Lua passes the pointers and sizes of earlier allocations, and a size of zero does not reach the Rust
    // allocator.
    let moved = unsafe {
        match (block.is_null() || old_bytes == 0, new_bytes) {
            (true, 0) => ptr::null_mut(),
            (true, _) => alloc::alloc(new),
            (false, 0) => {
                alloc::dealloc(block.cast(), old);
                ptr::null_mut()
            }
            (false, _) => alloc::realloc(block.cast(), old, new_bytes),
        }
    };
    if moved.is_null() && new_bytes > 0 {
        if grows && shared.may_refuse.get() {
            return ptr::null_mut();
        }
        handle_alloc_error(new);
    }
    shared.used_bytes.set(others + new_bytes);
    moved.cast()
}

/// Calls a native function from Lua. If the function returns an error, raises it as a Lua error.
pub(super) unsafe fn enter(state: *mut lua::lua_State, native: Native) -> c_int {
    // SAFETY: Lua calls this function with its own state. All Rust values have been dropped when the error is raised.
    unsafe {
        match call_native(state, native) {
            Some(results) => results,
            None => lua::lua_error(state),
        }
    }
}

/// Calls a native function. Returns the number of its results, or `None` after an error.
unsafe fn call_native(state: *mut lua::lua_State, native: Native) -> Option<c_int> {
    let mut shared = ptr::null_mut();
    // SAFETY: `lua_getallocf` returns the pointer that was given to `lua_newstate`.
    let shared = unsafe {
        lua::lua_getallocf(state, &raw mut shared);
        &*shared.cast::<Shared>()
    };
    let host = shared.host.replace(ptr::null_mut());
    if host.is_null() {
        Stack(state).push_bytes(b"this function is only available to a running script");
        return None;
    }
    shared.may_refuse.set(false);
    // SAFETY: `State::enter` has stored the pointer to the host, and nothing else uses the host now.
    let exclusive = unsafe { &mut *host.cast::<Host<'_>>() };
    let result = catch_unwind(AssertUnwindSafe(|| native(&mut Stack(state), exclusive)));
    shared.may_refuse.set(true);
    shared.host.set(host);
    match result {
        Ok(Ok(results)) => Some(count(results)),
        Ok(Err(Raised)) => None,
        Err(panic) => {
            shared.panic.set(Some(panic));
            Stack(state).push_bytes(b"the command panicked");
            None
        }
    }
}

/// Converts a [`Native`] function to a C function.
macro_rules! native {
    ($function:path) => {{
        unsafe extern "C-unwind" fn native(state: *mut ::mlua_sys::lua_State) -> ::std::ffi::c_int {
            // SAFETY: Lua calls this function with its own state.
            unsafe { $crate::scripting::lua_state::enter(state, $function) }
        }
        native as ::mlua_sys::lua_CFunction
    }};
}
pub(super) use native;

fn count(count: usize) -> c_int {
    c_int::try_from(count).unwrap_or(c_int::MAX)
}

/// Converts a position on the Lua stack for a call to Lua. The first position is 1, and 0 means that there is no
/// value.
fn at(index: usize) -> c_int {
    count(index)
}

/// Methods that read values on the Lua stack.
impl Stack {
    /// Makes the interpreter call the hook [`check`] regularly while a script is running.
    fn watch(&mut self) {
        // SAFETY: `check` may be called at any time while a script is running.
        unsafe { lua::lua_sethook(self.0, Some(check), lua::LUA_MASKCOUNT, INSTRUCTIONS) };
    }

    /// Returns the number of values on the Lua stack.
    pub(super) fn len(&self) -> usize {
        // SAFETY: the call only reads the Lua stack.
        usize::try_from(unsafe { lua::lua_gettop(self.0) }).unwrap_or(0)
    }

    /// Removes all values above the first `len`. If there are fewer values, adds nils.
    pub(super) fn truncate(&mut self, len: usize) {
        // SAFETY: at most a few nils are added, for which the Lua stack has room.
        unsafe { lua::lua_settop(self.0, at(len)) }
    }

    /// Makes room for `values` more values on the Lua stack. Returns whether that is possible.
    pub(super) fn reserve(&mut self, values: usize) -> bool {
        // SAFETY: the allocator does not refuse memory here, so no error is raised.
        unsafe { lua::lua_checkstack(self.0, count(values)) != 0 }
    }

    /// Returns the type of the value at `index` on the Lua stack.
    pub(super) fn kind(&self, index: usize) -> Kind {
        // SAFETY: `lua_type` only reads the stack, and allows positions above the top.
        match unsafe { lua::lua_type(self.0, at(index.max(1))) } {
            lua::LUA_TNONE | lua::LUA_TNIL => Kind::Nil,
            lua::LUA_TBOOLEAN => Kind::Boolean,
            lua::LUA_TNUMBER => Kind::Number,
            lua::LUA_TSTRING => Kind::String,
            lua::LUA_TTABLE => Kind::Table,
            lua::LUA_TFUNCTION => Kind::Function,
            lua::LUA_TLIGHTUSERDATA => Kind::LightUserdata,
            _ => Kind::Other,
        }
    }

    /// Converts the value at `index` on the Lua stack to a boolean. Everything except nil and false is true.
    pub(super) fn boolean(&self, index: usize) -> bool {
        // SAFETY: the call only reads the Lua stack.
        unsafe { lua::lua_toboolean(self.0, at(index.max(1))) != 0 }
    }

    /// Returns the number at `index` on the Lua stack, also if it is stored as a string. Other values become 0.
    pub(super) fn number(&self, index: usize) -> f64 {
        // SAFETY: `lua_tonumber` only reads the stack, and does not change a string.
        unsafe { lua::lua_tonumber(self.0, at(index.max(1))) }
    }

    /// Returns whether the value at `index` on the Lua stack is a number or a string that contains a number.
    pub(super) fn is_numeric(&self, index: usize) -> bool {
        // SAFETY: the call only reads the Lua stack.
        unsafe { lua::lua_isnumber(self.0, at(index.max(1))) != 0 }
    }

    /// Returns the bytes of the string at `index` on the Lua stack, or `None` for other types.
    pub(super) fn bytes(&self, index: usize) -> Option<&[u8]> {
        if self.kind(index) != Kind::String {
            return None;
        }
        let mut len = 0;
        // SAFETY: the value is a string, so Lua does not convert it. The bytes stay valid until the Lua stack changes,
        // which requires an exclusive borrow.
        unsafe {
            let bytes = lua::lua_tolstring(self.0, at(index), &raw mut len);
            Some(std::slice::from_raw_parts(bytes.cast(), len))
        }
    }

    /// Returns the line in which the function at `index` on the Lua stack begins, or `None` for other values.
    pub(super) fn first_line(&mut self, index: usize) -> Option<c_int> {
        if self.kind(index) != Kind::Function {
            return None;
        }
        self.push_copy(index);
        // SAFETY: the record has only numbers and pointers, and `>` takes the function from the top of the Lua stack.
        unsafe {
            let mut record: lua::lua_Debug = std::mem::zeroed();
            lua::lua_getinfo(self.0, c">S".as_ptr(), &raw mut record);
            Some(record.linedefined)
        }
    }

    /// Returns the script name and the current line, as in `user_script:3: `, or an empty text if Lua does not know
    /// them.
    pub(super) fn place(&mut self) -> Vec<u8> {
        let top = self.len();
        // SAFETY: `luaL_where` pushes one string, for which the Lua stack has room.
        unsafe { lua::luaL_where(self.0, 1) };
        let place = self.bytes(top + 1).unwrap_or_default().to_vec();
        self.truncate(top);
        place
    }
}

/// Methods that push and replace values on the Lua stack.
impl Stack {
    pub(super) fn push_nil(&mut self) {
        // SAFETY: the Lua stack has room for one more value.
        unsafe { lua::lua_pushnil(self.0) }
    }

    pub(super) fn push_boolean(&mut self, value: bool) {
        // SAFETY: the Lua stack has room for one more value.
        unsafe { lua::lua_pushboolean(self.0, c_int::from(value)) }
    }

    pub(super) fn push_number(&mut self, value: f64) {
        // SAFETY: the Lua stack has room for one more value.
        unsafe { lua::lua_pushnumber(self.0, value) }
    }

    #[inline]
    pub(super) fn push_bytes(&mut self, bytes: &[u8]) {
        // SAFETY: the Lua stack has room for one more value, and the allocator does not refuse memory here. Lua copies
        // the bytes.
        unsafe { lua::lua_pushlstring_(self.0, bytes.as_ptr().cast(), bytes.len()) }
    }

    /// Pushes the null pointer, which is `cjson.null`.
    pub(super) fn push_null_pointer(&mut self) {
        // SAFETY: the Lua stack has room for one more value.
        unsafe { lua::lua_pushlightuserdata(self.0, ptr::null_mut()) }
    }

    pub(super) fn push_function(&mut self, function: lua::lua_CFunction) {
        // SAFETY: the Lua stack has room for one more value, and the allocator does not refuse memory here.
        unsafe { lua::lua_pushcclosure(self.0, function, 0) }
    }

    /// Pushes a copy of the value at `index` on the Lua stack.
    pub(super) fn push_copy(&mut self, index: usize) {
        // SAFETY: the Lua stack has room for one more value.
        unsafe { lua::lua_pushvalue(self.0, at(index.max(1))) }
    }

    /// Removes the value at the top of the Lua stack, and replaces the value at `index` by it.
    pub(super) fn replace(&mut self, index: usize) {
        // SAFETY: the Lua stack is not empty, and `index` is within it.
        unsafe { lua::lua_replace(self.0, at(index.clamp(1, self.len()))) }
    }

    /// Removes the table at the top of the Lua stack, and makes it the table of global variables for code that is
    /// loaded from now on.
    pub(super) fn replace_globals(&mut self) {
        if self.kind(self.len()) == Kind::Table {
            // SAFETY: the value at the top is a table.
            unsafe { lua::lua_replace(self.0, lua::LUA_GLOBALSINDEX) }
        }
    }

    /// Returns the bytes of the string at `index` on the Lua stack, or the digits of a number.
    pub(super) fn text(&mut self, index: usize) -> Option<Vec<u8>> {
        if self.kind(index) != Kind::Number {
            return self.bytes(index).map(<[u8]>::to_vec);
        }
        self.push_copy(index);
        let copy = self.len();
        let mut len = 0;
        // SAFETY: the value is a copy of a number, which Lua converts in place. The allocator does not refuse memory
        // here.
        unsafe { lua::lua_tolstring(self.0, at(copy), &raw mut len) };
        let text = self.bytes(copy).map(<[u8]>::to_vec);
        self.truncate(copy - 1);
        text
    }

    /// Compiles Lua source code and pushes the function, or an error message. Bytecode is not accepted. Returns whether
    /// there was no error.
    pub(super) fn load(&mut self, code: &[u8], name: &CStr) -> bool {
        let mut source = Source {
            pieces: [
                if code.first() == Some(&0x1b) {
                    b" "
                } else {
                    b""
                },
                code,
            ],
            next: 0,
        };
        // SAFETY: `lua_load` returns errors instead of raising them, and the source is valid during the call.
        let status =
            unsafe { lua::lua_load(self.0, read, (&raw mut source).cast(), name.as_ptr()) };
        status == lua::LUA_OK
    }
}

/// Source code in two parts. The first part is a space, so that Lua does not take the code for bytecode.
struct Source<'a> {
    pieces: [&'a [u8]; 2],
    next: usize,
}

/// Passes source code to Lua's parser.
unsafe extern "C-unwind" fn read(
    _: *mut lua::lua_State,
    source: *mut c_void,
    len: *mut usize,
) -> *const c_char {
    // SAFETY: `Stack::load` has provided both pointers.
    unsafe {
        let source = &mut *source.cast::<Source<'_>>();
        while let Some(piece) = source.pieces.get(source.next) {
            source.next += 1;
            if !piece.is_empty() {
                *len = piece.len();
                return piece.as_ptr().cast();
            }
        }
        *len = 0;
        ptr::null()
    }
}

/// Methods for Lua tables, which do not use metamethods. A value of another type is treated as an empty table that
/// cannot be changed.
impl Stack {
    /// Pushes an empty table with room for this many elements and fields.
    pub(super) fn push_table(&mut self, elements: usize, fields: usize) {
        // SAFETY: the Lua stack has room for one more value, and the allocator does not refuse memory here.
        unsafe { lua::lua_createtable(self.0, count(elements), count(fields)) }
    }

    /// Replaces the key at the top of the Lua stack by its value in `table`.
    pub(super) fn get(&mut self, table: usize) {
        if self.kind(table) == Kind::Table {
            // SAFETY: the value at `table` is a table, and there is a key at the top of the Lua stack.
            unsafe { lua::lua_rawget_(self.0, at(table)) }
        } else {
            let top = self.len();
            self.truncate(top - 1);
            self.push_nil();
        }
    }

    /// Pushes the value of a field of the Lua table at position `table`.
    pub(super) fn get_field(&mut self, table: usize, name: &[u8]) {
        self.push_bytes(name);
        self.get(table);
    }

    /// Pushes an element of the Lua table at position `table`. The first element has number 1.
    pub(super) fn get_element(&mut self, table: usize, number: usize) {
        if self.kind(table) == Kind::Table {
            // SAFETY: the value at `table` is a table.
            unsafe { lua::lua_rawgeti_(self.0, at(table), count(number)) }
        } else {
            self.push_nil();
        }
    }

    /// Sets a field of `table`. Removes the value from the top of the stack, and the key below it. Keys that Lua does not allow
    /// are ignored.
    pub(super) fn set(&mut self, table: usize) {
        let top = self.len();
        let key = top - 1;
        let is_key = match self.kind(key) {
            Kind::Nil => false,
            Kind::Number => !self.number(key).is_nan(),
            _ => true,
        };
        if is_key && self.kind(table) == Kind::Table {
            // SAFETY: the value at `table` is a table and the key is valid, so no error is raised.
            unsafe { lua::lua_rawset(self.0, at(table)) }
        } else {
            self.truncate(top - 2);
        }
    }

    /// Removes the value at the top and stores it as an element of `table`.
    pub(super) fn set_element(&mut self, table: usize, number: usize) {
        if self.kind(table) == Kind::Table {
            // SAFETY: the value at `table` is a table.
            unsafe { lua::lua_rawseti_(self.0, at(table), count(number)) }
        } else {
            let top = self.len();
            self.truncate(top - 1);
        }
    }

    /// Replaces the key at the top by the next key of `table` and its value. After the last key, only removes the key.
    /// The iteration starts with nil. Returns whether there was another key.
    pub(super) fn next(&mut self, table: usize) -> bool {
        if self.kind(table) == Kind::Table {
            // SAFETY: the value at `table` is a table, and the key at the top came from it.
            return unsafe { lua::lua_next(self.0, at(table)) != 0 };
        }
        let top = self.len();
        self.truncate(top - 1);
        false
    }
}

/// Methods that store Lua values for later use by Rust code.
impl Stack {
    /// Removes the value at the top and stores it in Lua's registry. Returns the number with which [`Stack::push_kept`]
    /// finds it.
    pub(super) fn keep(&mut self) -> c_int {
        // SAFETY: the Lua stack is not empty, and the allocator does not refuse memory here.
        unsafe { lua::luaL_ref(self.0, lua::LUA_REGISTRYINDEX) }
    }

    /// Pushes a value that [`Stack::keep`] has stored.
    pub(super) fn push_kept(&mut self, number: c_int) {
        // SAFETY: Lua's registry is a table.
        unsafe { lua::lua_rawgeti_(self.0, lua::LUA_REGISTRYINDEX, number) }
    }

    /// Removes a value that [`Stack::keep`] has stored.
    pub(super) fn forget(&mut self, number: c_int) {
        // SAFETY: Lua's registry is a table, and `keep` has returned the number.
        unsafe { lua::luaL_unref(self.0, lua::LUA_REGISTRYINDEX, number) }
    }

    /// Runs a full garbage collection.
    pub(super) fn collect_garbage(&mut self) {
        // SAFETY: there are no finalizers, so the garbage collection runs no code of a script.
        unsafe { lua::lua_gc(self.0, lua::LUA_GCCOLLECT, 0) };
    }
}
