-- The sandbox: the global environment of scripts, and the functions with which the host runs them.
--
-- Scripts see only proxies of the library tables: empty tables whose metatable reads from the real table and refuses
-- writes. Scripts cannot reach the real tables, `debug` or objects of the host. Host functions are upvalues of
-- functions in this file, which scripts cannot inspect, and their errors are always converted to strings.
local host, support, answer, libraries, debug, codes = ...
local STATUS, ERROR, ARRAY = codes.STATUS, codes.ERROR, codes.ARRAY
local assert, error, getmetatable, next, pcall, rawget, rawset, select, setmetatable, tostring, type, unpack, xpcall =
    assert, error, getmetatable, next, pcall, rawget, rawset, select, setmetatable, tostring, type, unpack, xpcall
local collectgarbage, gcinfo, load, loadstring, setfenv = collectgarbage, gcinfo, load, loadstring, setfenv
local byte, concat, dump, find, format, gsub, sub =
    string.byte, table.concat, string.dump, string.find, string.format, string.gsub, string.sub
local create, resume, status = coroutine.create, coroutine.resume, coroutine.status
local sethook = debug.sethook
local fail, bad_argument, raised_at, room = support.fail, support.bad_argument, support.raised_at, support.room
local host_call, host_tick, host_log, host_setresp, host_sha1 =
    host.call, host.tick, host.log, host.setresp, host.sha1
local host_acl, host_adjust, host_call_packed = host.acl, host.adjust, host.call_packed
local host_entered, host_left = host.entered, host.left

local READONLY, MAX_KILOBYTES = support.READONLY, support.MAX_KILOBYTES
local HOOK_COUNT = 10000 -- instructions
local LONGEST_PROGRAM = 1000000 -- in bytes, because loading the compiled program cannot be interrupted
local SOURCE_PIECE = 512 -- bytes

-- proxies

local real = support.real
local locked

local function refuse()
    error(READONLY, 2)
end

local function proxy_of(original, missing)
    local proxy = {}
    if missing then
        setmetatable(original, { __index = missing })
    end
    real[proxy] = original
    local behaviour = { __index = original, __newindex = refuse, __metatable = locked }
    return setmetatable(proxy, behaviour), behaviour
end

locked = {}
real[locked] = {}
setmetatable(locked, { __newindex = refuse, __metatable = false })

local function missing_global(_, name)
    error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
end

-- interruption

local REASONS = {
    "ERR Script killed by user with SCRIPT KILL.",
    "ERR Script killed by user with FUNCTION KILL.",
    "ERR FUNCTION LOAD timeout",
    "ERR the script was ended",
}
local stopping -- why the script must end
local stopped_source, stopped_line

local function hook()
    local ok, number = pcall(host_tick)
    local reason = ok and REASONS[number]
    if reason then
        if not stopping then
            stopped_source, stopped_line = raised_at()
        end
        stopping = reason
        -- If the script catches the error, its next instruction is interrupted again.
        sethook(hook, "l", 1)
        error({ err = reason }, 0)
    end
    -- Restore the count, which interrupts.py changes to have the hook called soon.
    sethook(hook, "", HOOK_COUNT)
end
sethook(hook, "", HOOK_COUNT)
support.pause = hook

-- Find the address of the main thread, which is available only in Lua's table of hooks.
for _, hooks in next, debug.getregistry() do
    if type(hooks) == "table" then
        for thread, its_hook in next, hooks do
            if type(thread) == "userdata" and its_hook == hook then
                host_entered(0, tostring(thread))
            end
        end
    end
end

-- the base library

local base = {}
for _, name in next, {
    "assert", "error", "gcinfo", "getmetatable", "ipairs", "rawequal", "select", "tonumber", "tostring", "type",
    "_VERSION",
} do
    base[name] = _G[name]
end

-- The maximum number of values on the stack of a C function, including its arguments.
local MAX_VALUES = 8000

-- Lua 5.1 counts the results in an int. If the count overflows, its check passes, and the interpreter writes beyond its
-- stack (CVE-2025-46817). So the range is checked here first.
function base.unpack(...)
    local t, first, last = ...
    if first == nil and last == nil and type(t) == "table" and #t < MAX_VALUES - 3 then
        return unpack(t)
    end
    local given = select("#", ...)
    support.table(1, "unpack", t, given)
    first = first == nil and 1 or support.number(2, "unpack", first, given)
    last = last == nil and #t or support.number(3, "unpack", last, given)
    if last < first then
        return
    elseif not (first >= -2 ^ 31 and last < 2 ^ 31 and last - first + 1 + given <= MAX_VALUES) then
        fail("too many results to unpack")
    end
    return unpack(...)
end

local function safe_next(...)
    local original = real[(...)]
    if original then
        return next(original, (select(2, ...)))
    end
    return next(...)
end

function base.next(...)
    local t = ...
    if type(t) ~= "table" then
        support.table(1, "next", t, select("#", ...))
    end
    return safe_next(...)
end

function base.pairs(...)
    local t = ...
    if type(t) ~= "table" then
        support.table(1, "pairs", t, select("#", ...))
    end
    if real[t] then
        return safe_next, t, nil
    end
    return next, t, nil
end

function base.rawget(...)
    local t, key = ...
    local given = select("#", ...)
    support.table(1, "rawget", t, given)
    if given < 2 then
        bad_argument(2, "rawget", "value expected")
    end
    return rawget(real[t] or t, key)
end

function base.rawset(...)
    local t, key, value = ...
    local given = select("#", ...)
    support.table(1, "rawset", t, given)
    if given < 3 then
        bad_argument(given + 1, "rawset", "value expected")
    end
    if real[t] then
        error(READONLY, 0)
    end
    if key == nil then
        error("table index is nil", 0)
    elseif key ~= key then
        error("table index is NaN", 0)
    end
    return rawset(t, key, value)
end

function base.setmetatable(...)
    local t, metatable = ...
    local given = select("#", ...)
    support.table(1, "setmetatable", t, given)
    if given < 2 or (metatable ~= nil and type(metatable) ~= "table") then
        bad_argument(2, "setmetatable", "nil or table expected")
    end
    if real[t] then
        error(READONLY, 0)
    end
    local ok, problem = pcall(setmetatable, t, metatable)
    if not ok then
        fail(problem)
    end
    return t
end

-- If an error message contains a position in these files, replace it by the position in the script.
local function placed(problem, place)
    local _, last = find(problem, "^redis:%d+: ")
    return last and place .. sub(problem, last + 1) or problem
end

-- Convert an error table with a text to that text, as in Redis.
local function caught(ok, ...)
    if not ok then
        local problem = ...
        if type(problem) == "string" then
            return false, placed(problem, support.where())
        elseif type(problem) == "table" then
            local text = rawget(problem, "err")
            if type(text) == "string" or type(text) == "number" then
                return false, text
            end
        end
    end
    return ok, ...
end

function base.pcall(...)
    return caught(pcall(...))
end

-- While an error from the hook is propagated, hooks are off. The script's handler must not run then, because it could
-- not be interrupted.
function base.xpcall(...)
    local body, handler = ...
    if select("#", ...) < 2 then
        bad_argument(2, "xpcall", "value expected")
    end
    return xpcall(body, function(problem)
        if stopping then
            return problem
        end
        return handler(problem)
    end)
end

-- The time of the compiler grows with the square of a chain of `or`, `and`, `elseif` or `break`, and of the number of
-- similar strings. So it gets the text in pieces, with a call of the hook before each.
local function parse(text, name)
    -- With an empty first piece, the collector could free the name while the compiler needs it (CVE-2025-49844).
    if #text <= SOURCE_PIECE then
        return loadstring(text, name)
    end
    local done = 0
    return load(function()
        hook()
        done = done + SOURCE_PIECE
        return sub(text, done - SOURCE_PIECE + 1, done)
    end, name)
end

-- Compile source text. Bytecode is refused, because it could corrupt the interpreter.
local function compile(environment, text, name)
    if byte(text, 1) == 27 then
        return nil, '[string "' .. sub(text, 1, 5) .. '"]:1: unexpected symbol near \'char(27)\''
    elseif #text > LONGEST_PROGRAM then
        return nil, "program is longer than " .. LONGEST_PROGRAM .. " bytes"
    end
    local compiled, problem = parse(text, name)
    if compiled then
        local program = dump(compiled)
        compiled = nil
        support.spend(10 * #program)
        room(#program)
        return setfenv(assert(loadstring(host_adjust(program))), environment)
    end
    return nil, problem
end

-- Scripts may count memory and collect garbage, but not change the settings of the collector, which all scripts share.
function base.collectgarbage(...)
    local given = select("#", ...)
    local option, number = ...
    option = option == nil and "collect" or support.string(1, "collectgarbage", option, given)
    if option == "count" or option == "collect" then
        return collectgarbage(option)
    elseif option == "step" then
        return collectgarbage("step", number)
    elseif option == "stop" or option == "restart" then
        return 0
    elseif option == "setpause" or option == "setstepmul" then
        return 200
    end
    bad_argument(1, "collectgarbage", "invalid option '" .. option .. "'")
end

-- coroutines, each of which has its own hook

local threads = {}
for name, value in next, coroutine do
    threads[name] = value
end

function threads.create(...)
    local body = ...
    if type(body) ~= "function" then
        bad_argument(1, "create", "Lua function expected")
    end
    if stopping then
        error({ err = stopping }, 0)
    end
    local ok, thread = pcall(create, body)
    if not ok then
        bad_argument(1, "create", "Lua function expected")
    end
    sethook(thread, hook, "", HOOK_COUNT)
    return thread
end

-- The host interrupts running threads by their address, so a coroutine must not be freed before the host has removed
-- it. `running` references it until then, even if an error or interruption occurs between any two of these lines.
local running, depth = {}, 0

local function left(outer, ...)
    if pcall(host_left, outer + 1) then
        running[outer + 1] = nil
        depth = outer
    end
    return ...
end

function threads.resume(...)
    local thread = ...
    if type(thread) ~= "thread" then
        bad_argument(1, "resume", "coroutine expected")
    end
    local outer, name = depth, tostring(thread)
    running[outer + 1] = thread
    depth = outer + 1
    pcall(host_entered, outer + 1, name)
    return left(outer, resume(...))
end

local function passed_on(ok, ...)
    if ok then
        return ...
    end
    local problem = ...
    if type(problem) == "string" then
        fail(problem)
    end
    error(problem, 0)
end

function threads.wrap(...)
    local body = ...
    if type(body) ~= "function" then
        bad_argument(1, "wrap", "Lua function expected")
    end
    local thread = threads.create(body)
    return function(...)
        return passed_on(threads.resume(thread, ...))
    end
end

-- the `redis` table, whose other name is `server`

local client_protocol, script_protocol = 2, 2

local function raise(text)
    error({ err = "ERR " .. text }, 0)
end

local function reply(raising, ok, value, code, ...)
    if ok and code == nil then
        return value
    end
    if not ok then
        value, code = type(value) == "string" and "ERR " .. value or "ERR internal error", ERROR
    end
    if code == ARRAY then
        return { ... }
    elseif code == STATUS then
        return { ok = value }
    end
    local problem = { err = value, ignore_error_stats_update = true }
    if raising then
        error(problem, 0)
    end
    return problem
end

-- A C function can have 8000 values on its stack, and the host needs some of them.
local MAX_WORDS = 7900

--- The host copies each argument, even if all of them are the same string.
local function check_size(words, count)
    local size = 0
    for at = 1, count do
        size = size + (type(words[at]) == "string" and #words[at] or 0)
    end
    if size / 1024 > MAX_KILOBYTES then
        error("not enough memory", 0)
    end
end

local function caller(raising)
    return function(...)
        local kilobytes, count = gcinfo(), select("#", ...)
        if kilobytes > MAX_KILOBYTES then
            room()
        end
        if kilobytes * count > MAX_KILOBYTES then
            check_size({ ... }, count)
        end
        if count > MAX_WORDS then
            return reply(raising, pcall(host_call_packed, { ... }, count))
        end
        return reply(raising, pcall(host_call, ...))
    end
end

local function asked(ok, ...)
    if not ok then
        error("not enough memory", 0)
    end
    return ...
end

local api = {
    LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
    call = caller(true), pcall = caller(false),
}

local function given_text(...)
    local text = ...
    if select("#", ...) ~= 1 or type(text) ~= "string" then
        return nil, { err = "ERR wrong number or type of arguments" }
    end
    return text
end

function api.error_reply(...)
    local text, problem = given_text(...)
    if problem then
        return problem
    end
    text = gsub(text, "^-", "")
    if not find(text, " ", 1, true) then
        text = "ERR " .. text
    end
    return { err = (gsub(text, "[\r\n]+$", "")) }
end

function api.status_reply(...)
    local text, problem = given_text(...)
    return problem or { ok = text }
end

function api.sha1hex(...)
    if select("#", ...) ~= 1 then
        raise("wrong number of arguments")
    end
    local text = ...
    text = (type(text) == "string" or type(text) == "number") and tostring(text) or ""
    support.spend(#text)
    room()
    return asked(pcall(host_sha1, text))
end

function api.log(...)
    local given = select("#", ...)
    local level = ...
    if given < 2 then
        raise("redis.log() requires two arguments or more.")
    elseif type(level) ~= "number" then
        raise("First argument must be a number (log level).")
    elseif level < 0 or level > 3 then
        raise("Invalid log level.")
    end
    local words = {}
    for place = 2, given do
        local word = select(place, ...)
        if type(word) == "string" or type(word) == "number" then
            words[#words + 1] = tostring(word)
        end
    end
    room()
    asked(pcall(host_log, level, concat(words, " ")))
end

function api.setresp(...)
    local version = ...
    if select("#", ...) ~= 1 then
        raise("redis.setresp() requires one argument.")
    elseif version ~= 2 and version ~= 3 then
        raise("RESP version must be 2 or 3.")
    end
    asked(pcall(host_setresp, version))
    script_protocol = version
end

function api.acl_check_cmd(...)
    room()
    return reply(true, pcall(host_acl, ...))
end

-- These functions once switched to the replication of effects, which is now always on.
local evaluating = {
    REPL_NONE = 0, REPL_AOF = 1, REPL_SLAVE = 2, REPL_REPLICA = 2, REPL_ALL = 3,
}
for name, value in next, api do
    evaluating[name] = value
end

function evaluating.set_repl(...)
    local flags = ...
    if select("#", ...) ~= 1 then
        raise("redis.set_repl() requires one argument.")
    elseif type(flags) ~= "number" or flags % 1 ~= 0 or flags < 0 or flags > 3 then
        raise("Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
    elseif flags ~= 3 then
        raise("Commands of scripts are always replicated to all.")
    end
end

-- The `redis` table of functions. That of scripts has more members.
local calling = {}
for name, value in next, evaluating do
    calling[name] = value
end

function evaluating.replicate_commands()
    return true
end

-- There is no debugger, so these functions have no effect.
function evaluating.breakpoint()
    return false
end

function evaluating.debug() end

-- functions

local registered -- the functions of the library that is being loaded

local function register(name, body, flags, description)
    if not registered then
        raise("redis.register_function can only be called on FUNCTION LOAD command")
    end
    if type(body) ~= "function" then
        raise("second argument to redis.register_function must be a function")
    end
    if registered[name] then
        raise("Function already exists in the library")
    end
    if not find(name, "^[%w_]+$") then
        raise("Library names can only contain letters, numbers, or underscores(_) and must be at least one character long")
    end
    registered[name] = true
    registered[#registered + 1] = { name = name, body = body, flags = flags, description = description }
end

local FLAGS = { ["no-writes"] = true, ["allow-oom"] = true, ["allow-stale"] = true, ["no-cluster"] = true,
    ["allow-cross-slot-keys"] = true }

local function flag_words(flags)
    local words, place = {}, 1
    while true do
        local flag = rawget(flags, place)
        if flag == nil then
            return concat(words, ",")
        end
        if type(flag) ~= "string" or not FLAGS[flag] then
            raise("unknown flag given")
        end
        words[place] = flag
        place = place + 1
    end
end

local function named_arguments(arguments)
    local name, body, flags, description
    for key, value in next, arguments do
        if type(key) ~= "string" and type(key) ~= "number" then
            raise("named argument key given to redis.register_function is not a string")
        end
        local is_text = type(value) == "string" or type(value) == "number"
        if key == "function_name" then
            if not is_text then
                raise("function_name argument given to redis.register_function must be a string")
            end
            name = tostring(value)
        elseif key == "description" then
            if not is_text then
                raise("description argument given to redis.register_function must be a string")
            end
            description = tostring(value)
        elseif key == "callback" then
            if type(value) ~= "function" then
                raise("callback argument given to redis.register_function must be a function")
            end
            body = value
        elseif key == "flags" then
            if type(value) ~= "table" then
                raise("flags argument to redis.register_function must be a table representing function flags")
            end
            flags = flag_words(value)
        else
            raise("unknown argument given to redis.register_function")
        end
    end
    if not name then
        raise("redis.register_function must get a function name argument")
    elseif not body then
        raise("redis.register_function must get a callback argument")
    end
    register(name, body, flags or "", description)
end

-- The `redis` table while a library is being loaded.
local loading = {}
for name, value in next, api do
    if type(value) ~= "function" then
        loading[name] = value
    end
end
loading.log = api.log

function loading.register_function(...)
    local given = select("#", ...)
    local first, second = ...
    if given < 1 or given > 2 then
        raise("wrong number of arguments to redis.register_function")
    elseif given == 1 then
        if type(first) ~= "table" then
            raise(
                "calling redis.register_function with a single argument is only applicable to Lua table "
                    .. "(representing named arguments)."
            )
        end
        return named_arguments(first)
    end
    if type(first) ~= "string" and type(first) ~= "number" then
        raise("first argument to redis.register_function must be a string")
    end
    register(tostring(first), second, "", nil)
end

-- the global environments of scripts and functions

libraries.os = { clock = os.clock }
libraries.coroutine = threads

local shared = {}
for name, value in next, libraries do
    shared[name] = proxy_of(value)
end
for name, value in next, base do
    shared[name] = value
end

local function world(redis)
    local globals = {}
    for name, value in next, shared do
        globals[name] = value
    end
    globals.redis = proxy_of(redis)
    globals.server = globals.redis
    local environment, behaviour = proxy_of(globals, missing_global)
    globals._G = environment
    globals.loadstring = function(...)
        local text, name = ...
        local given = select("#", ...)
        text = support.string(1, "loadstring", text, given)
        return compile(environment, text, name == nil and text or support.string(2, "loadstring", name, given))
    end
    globals.load = function(...)
        local reader, name = ...
        if type(reader) ~= "function" then
            support.wrong_type(1, "load", "function", reader, select("#", ...))
        end
        local parts = {}
        while true do
            local part = reader()
            if part == nil or part == "" then
                break
            elseif type(part) ~= "string" then
                return nil, "reader function must return a string"
            end
            parts[#parts + 1] = part
        end
        return compile(environment, concat(parts), name == nil and "=(load)" or name)
    end
    return globals, environment, behaviour
end

local script_globals, script_world = world(evaluating)
local function_globals, function_world, function_behaviour = world(calling)
local loading_globals = setmetatable({ redis = proxy_of(loading, missing_global) }, { __index = missing_global })
loading_globals.server = loading_globals.redis
script_globals.KEYS, script_globals.ARGV = {}, {}

-- Methods of strings, such as text:sub(1), use the real library.
local of_strings = getmetatable("")
of_strings.__index = string
of_strings.__metatable = locked

-- functions for the host

local function on_error(problem)
    local text, mark
    if type(problem) == "table" then
        text = rawget(problem, "err")
        if type(text) == "number" then
            text = tostring(text)
        elseif type(text) ~= "string" then
            text = "ERR unknown error"
        end
        mark = rawget(problem, "ignore_error_stats_update")
    else
        text = tostring(problem)
        local source, line = raised_at()
        text = "ERR " .. (source and placed(text, sub(source, 2) .. ":" .. line .. ": ") or text)
    end
    local source, line = raised_at()
    return { text = text, source = source, line = line, mark = mark }
end

local function finish(ok, value)
    if depth > 0 then
        left(0)
    end
    if ok then
        if type(value) == "table" and rawget(value, "ignore_error_stats_update") then
            -- The script returns the error of a command, which was counted already.
            local text, code = answer(value, client_protocol, script_protocol)
            if code == ERROR then
                return text, code, true
            end
        end
        return answer(value, client_protocol, script_protocol)
    end
    if type(value) ~= "table" then
        -- Out of memory, or an error in the handler: the position is unknown.
        return "ERR " .. tostring(value), codes.FAILED, false, 0
    end
    return value.text, codes.FAILED, value.source or false, value.line or 0, value.mark and true or false
end

local exports = {}

-- Returns the function, or nil and an error message.
function exports.compile_script(text)
    return compile(script_world, text, "@user_script")
end

function exports.set_protocols(client, script)
    client_protocol, script_protocol = client, script
end

local function split(count, ...)
    if count == 0 then
        return {}, { ... }
    elseif count == 1 then
        return { (...) }, { select(2, ...) }
    end
    return { unpack({ ... }, 1, count) }, { select(count + 1, ...) }
end

function exports.run_script(body, count, ...)
    script_globals.KEYS, script_globals.ARGV = split(count, ...)
    return finish(xpcall(body, on_error))
end

function exports.run_script_with_tables(body, keys, arguments)
    script_globals.KEYS, script_globals.ARGV = keys, arguments
    return finish(xpcall(body, on_error))
end

local function run_function(body, keys, arguments)
    return finish(xpcall(function()
        return body(keys, arguments)
    end, on_error))
end

function exports.run_function(body, count, ...)
    return run_function(body, split(count, ...))
end

exports.run_function_with_tables = run_function

-- Returns the list of functions, or nil, an error message, and whether it is a compile error.
function exports.load_library(text)
    local body, problem = compile(function_world, text, "@user_function")
    if not body then
        return nil, problem, true
    end
    registered = {}
    -- While a library is loaded, it can use only the `redis` table, not even the other libraries.
    function_behaviour.__index = loading_globals
    local ok, raised = xpcall(body, on_error)
    function_behaviour.__index = function_globals
    local functions = registered
    registered = nil
    if ok then
        return functions
    end
    return nil, type(raised) == "table" and raised.text or "ERR " .. tostring(raised), false
end

function exports.set_constant(name, value)
    evaluating[name], calling[name], loading[name] = value, value, value
end

-- Reset the state after an interrupted script.
function exports.restore()
    local source, line = stopped_source or false, stopped_line or 0
    stopping, stopped_source, stopped_line = nil, nil, nil
    registered = nil
    function_behaviour.__index = function_globals
    left(0)
    sethook(hook, "", HOOK_COUNT)
    return source, line
end

return exports
