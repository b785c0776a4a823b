-- Functions for the other chunks: errors with the same texts as from C libraries, and checks of arguments.
--
-- All chunks in this directory have the name "redis" (see lua_state.py), which distinguishes them from code of the user
-- on the stack.
local debug, limit_kilobytes = ...
local getinfo = debug.getinfo
local collectgarbage, error, gcinfo, type, tonumber, tostring = collectgarbage, error, gcinfo, type, tonumber, tostring
local format = string.format

local support = {}

support.READONLY = "Attempt to modify a readonly table"
support.real = {} -- the tables behind the read-only proxies of sandbox.lua

-- The position of the user's call into this library, such as "user_script:3: ", as from luaL_where(L, 1). It is empty
-- when the caller is a C function, such as pcall.
local function where()
    local level = 2
    while true do
        local info = getinfo(level, "Sl")
        if not info then
            return ""
        end
        if info.source ~= "=redis" and info.what ~= "tail" then
            if info.currentline > 0 then
                return info.short_src .. ":" .. info.currentline .. ": "
            end
            return ""
        end
        level = level + 1
    end
end
support.where = where

local function fail(message)
    error(where() .. message, 0)
end
support.fail = fail

-- Whether the script called the current library function as `value:name()`.
local function called_as_method()
    local level, method = 2, false
    while true do
        local info = getinfo(level, "Sn")
        if info and info.source == "=redis" then
            method = info.namewhat == "method"
        elseif not info or info.what ~= "tail" then
            return method
        end
        level = level + 1
    end
end

local function bad_argument(number, name, message)
    if called_as_method() then
        number = number - 1
        if number == 0 then
            fail(format("calling '%s' on bad self (%s)", name, message))
        end
    end
    fail(format("bad argument #%d to '%s' (%s)", number, name, message))
end
support.bad_argument = bad_argument

local function wrong_type(number, name, wanted, value, given)
    local found = number > given and "no value" or type(value)
    bad_argument(number, name, wanted .. " expected, got " .. found)
end
support.wrong_type = wrong_type

-- `given` is the number of arguments, which distinguishes nil from a missing argument.
function support.number(number, name, value, given)
    if type(value) == "number" then
        return value
    end
    local read = type(value) == "string" and tonumber(value)
    return read or wrong_type(number, name, "number", value, given)
end

function support.string(number, name, value, given)
    if type(value) == "string" then
        return value
    end
    if type(value) == "number" then
        return tostring(value)
    end
    return wrong_type(number, name, "string", value, given)
end

function support.table(number, name, value, given)
    if type(value) ~= "table" then
        wrong_type(number, name, "table", value, given)
    end
    return value
end

-- The source and line of the innermost function of the user, for the handler of xpcall.
function support.raised_at()
    local level = 2
    while true do
        local info = getinfo(level, "Sl")
        if not info then
            return nil
        end
        if info.source ~= "=redis" and info.what ~= "tail" and info.what ~= "C" then
            return info.source, info.currentline
        end
        level = level + 1
    end
end

-- An empty table with space for 32 elements. Growing step by step would take longer than filling it.
function support.new_parts()
    return {
        nil, nil, nil, nil, nil, nil, nil, nil, nil, nil, nil, nil, nil, nil, nil, nil,
        nil, nil, nil, nil, nil, nil, nil, nil, nil, nil, nil, nil, nil, nil, nil, nil,
    }
end

local HEADROOM = 1024 -- kilobytes
support.MAX_KILOBYTES = limit_kilobytes - HEADROOM -- `room()` has nothing to do while gcinfo() is not greater

-- Check for free memory. This must be called before host functions that return a string or a table, because an
-- allocation error there would end the process. `bytes`: the size of the result if it may be large.
function support.room(bytes)
    local wanted = HEADROOM + (bytes or 0) / 1024
    if gcinfo() + wanted > limit_kilobytes then
        collectgarbage()
        if gcinfo() + wanted > limit_kilobytes then
            error("not enough memory", 0)
        end
    end
end

-- C functions do not call the hook while they run. So callers of a C function that may take long first report the
-- maximum number of its steps, each of a few nanoseconds, to `spend`. That calls the hook when the sum is large.
support.MAX_STEPS = 2000000
support.FEW_STEPS = 20000 -- shorter calls need no check
support.SHORT = 100 -- in bytes: all operations on shorter texts are fast
support.pause = function() end -- sandbox.lua puts its hook here
local spent = 0

function support.spend(steps)
    spent = spent + steps
    if spent > support.MAX_STEPS then
        spent = steps
        support.pause()
    end
end

return support
