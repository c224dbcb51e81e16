-- The sandbox of scripts. It removes functions that access the system, and makes the global tables read-only.
--
-- Lua 5.1 has no read-only tables. Scripts therefore get an empty proxy table for each global table. Its metatable reads from the
-- original and refuses writes. Functions that ignore metatables are replaced by ones that check for a proxy.
--
-- This file is run once, with a table of native functions. It returns the function that adds details to errors, the table of
-- global variables, the metatable of its proxy, the table of global variables for loading a function library, and the proxy.

local native = ...
local getinfo, pcall, rawget, setmetatable, tostring, type = debug.getinfo, pcall, rawget, setmetatable, tostring, type
local error, collectgarbage, concat = error, collectgarbage, table.concat

-- Maps each proxy to its original table.
local originals = {}

local function refuse()
  error("Attempt to modify a readonly table", 2)
end

-- Returns the proxy and its metatable.
local function protect(original)
  local access = {__index = original, __newindex = refuse, __metatable = false}
  local shown = setmetatable({}, access)
  originals[shown] = original
  return shown, access
end

local globals = {}

-- Functions that write to a table and ignore its metatable.
for _, name in ipairs({"insert", "remove", "sort", "setn"}) do
  table[name] = native.bind(native.guard, originals, table[name])
end
globals.rawset = native.bind(native.guard, originals, rawset)
globals.setmetatable = native.bind(native.guard, originals, setmetatable)

-- Functions that read a table and ignore its metatable.
globals.rawget = native.bind(native.expose, originals, rawget)
globals.next = native.bind(native.expose, originals, next)
globals.pairs = native.bind(native.pairs, originals, globals.next)

-- Pattern matching is recursive, so long patterns could overflow the stack.
for _, name in ipairs({"find", "match", "gmatch", "gfind", "gsub"}) do
  string[name] = native.bind(native.pattern, originals, string[name])
end

for _, name in ipairs({
  "assert", "error", "gcinfo", "getmetatable", "ipairs", "rawequal", "select", "tonumber", "tostring", "type", "unpack",
  "_VERSION",
}) do
  globals[name] = _G[name]
end

-- The error of a command is a table. pcall returns its text instead.
local function unwrapped(ok, caught, ...)
  if not ok and type(caught) == "table" then
    local text = rawget(caught, "err")
    if type(text) == "string" then
      caught = text
    end
  end
  return ok, caught, ...
end

function globals.pcall(...)
  return unwrapped(pcall(...))
end

-- The error that ends a script comes from a hook. Lua calls no hooks in the handler of such an error, so nothing could end the handler.
-- The hook watches each line from that error on, which tells it from others.
local xpcall, gethook, select = xpcall, debug.gethook, select
function globals.xpcall(...)
  local run, handler = ...
  if select("#", ...) < 2 then
    error("bad argument #2 to 'xpcall' (value expected)", 2)
  elseif type(handler) ~= "function" then
    return xpcall(...)
  end
  return xpcall(run, function(caught)
    if select(2, gethook()) == "l" then
      return caught
    end
    return handler(caught)
  end)
end

-- All scripts share the garbage collector, so they must not change its settings.
function globals.collectgarbage(option, ...)
  if option == nil or option == "collect" or option == "count" or option == "step" then
    return collectgarbage(option, ...)
  end
  return 0
end

globals.loadstring = native.loadstring

function globals.load(read, name)
  local pieces = {}
  while true do
    local piece = read()
    if piece == nil or piece == "" then
      break
    end
    pieces[#pieces + 1] = piece
  end
  return native.loadstring(concat(pieces), name or "=(load)")
end

math.random, math.randomseed = native.random, native.randomseed

for name, library in pairs(native.libraries) do
  globals[name] = protect(library)
end
for _, name in ipairs({"coroutine", "math", "string", "table"}) do
  globals[name] = protect(_G[name])
end
globals.os = protect({clock = native.clock})

local strings = getmetatable("")
strings.__index = globals.string
strings.__metatable = protect({__index = globals.string})

local strict = {
  __index = function(_, name)
    error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
  end,
}
setmetatable(globals, strict)
local shown, access = protect(globals)
access.__metatable = protect(strict)
globals._G = shown

-- The global variables of a function library while its code is loaded.
local loading = setmetatable({redis = protect(setmetatable(native.loading, strict))}, strict)

-- Adds the line of the script that caused an error.
local function complete(caught)
  local whole = {}
  if type(caught) == "table" then
    whole.err = rawget(caught, "err")
    whole.ignore_error_stats_update = rawget(caught, "ignore_error_stats_update")
  else
    whole.err = "ERR " .. tostring(caught)
  end
  local level = 2
  local info = getinfo(level, "Sl")
  while info and (info.what == "C" or info.source == "=sandbox") do
    level = level + 1
    info = getinfo(level, "Sl")
  end
  if info then
    whole.source, whole.line = info.source, info.currentline
  end
  return whole
end
globals.__redis__err__handler = complete

return complete, globals, access, loading, shown
