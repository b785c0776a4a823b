-- The `cmsgpack` library, with the same output as Salvatore Sanfilippo's lua-cmsgpack in Redis.
local support, numbers = ...
local fail, bad_argument, number, string_of = support.fail, support.bad_argument, support.number, support.string
local error, next, select, type, floor = error, next, select, type, math.floor
local byte, char, sub, concat, unpack = string.byte, string.char, string.sub, table.concat, unpack
local integer_bytes, integer_value = numbers.integer_bytes, numbers.integer_value
local float_bytes, float_value = numbers.float_bytes, numbers.float_value

local DEEPEST = 16
local TWO_63 = 2 ^ 63

local CHARACTERS = {}
for code = 0, 255 do
    CHARACTERS[code] = char(code)
end

local function integer(value)
    if value >= 0 then
        if value <= 127 then
            return CHARACTERS[value]
        elseif value <= 0xff then
            return "\204" .. CHARACTERS[value]
        elseif value <= 0xffff then
            return "\205" .. integer_bytes(value, 2, true)
        elseif value <= 0xffffffff then
            return "\206" .. integer_bytes(value, 4, true)
        end
        return "\207" .. integer_bytes(value, 8, true)
    end
    if value >= -32 then
        return CHARACTERS[256 + value]
    elseif value >= -128 then
        return "\208" .. CHARACTERS[256 + value]
    elseif value >= -32768 then
        return "\209" .. integer_bytes(value, 2, true)
    elseif value >= -2147483648 then
        return "\210" .. integer_bytes(value, 4, true)
    end
    return "\211" .. integer_bytes(value, 8, true)
end

local function double(value)
    local shortest = float_bytes(value, 0, true)
    return (#shortest == 4 and "\202" or "\203") .. shortest
end

-- The header of a string of this size.
local function text_head(size)
    if size < 32 then
        return CHARACTERS[160 + size]
    elseif size <= 0xff then
        return "\217" .. CHARACTERS[size]
    elseif size <= 0xffff then
        return "\218" .. integer_bytes(size, 2, true)
    end
    return "\219" .. integer_bytes(size, 4, true)
end

local function head(size, small, short, long)
    if size <= 15 then
        return CHARACTERS[small + size]
    elseif size <= 65535 then
        return short .. integer_bytes(size, 2, true)
    end
    return long .. integer_bytes(size, 4, true)
end

-- Returns n if the keys are exactly 1 to n; else nil.
local function array_size(value)
    local count, most = 0, 0
    for key in next, value do
        count = count + 1
        if key ~= count and (type(key) ~= "number" or key <= 0 or key % 1 ~= 0 or key > 2147483647) then
            return nil
        elseif key > most then
            most = key
        end
    end
    return most == count and count or nil
end

-- Append to the first `count` of the parts. Returns their new number.
local function encode(value, level, parts, count)
    local kind = type(value)
    count = count + 1
    if kind == "string" then
        parts[count] = text_head(#value)
        count = count + 1
        parts[count] = value
    elseif kind == "number" then
        parts[count] = value % 1 == 0 and value >= -TWO_63 and value < TWO_63 and integer(value) or double(value)
    elseif kind == "boolean" then
        parts[count] = value and "\195" or "\194"
    elseif kind ~= "table" or level == DEEPEST then
        parts[count] = "\192"
    else
        local size = array_size(value)
        if size then
            parts[count] = head(size, 144, "\220", "\221")
            for place = 1, size do
                count = encode(value[place], level + 1, parts, count)
            end
        else
            local here = count
            parts[here], size = "", 0
            for key, member in next, value do
                count = encode(member, level + 1, parts, encode(key, level + 1, parts, count))
                size = size + 1
            end
            parts[here] = head(size, 128, "\222", "\223")
        end
    end
    return count
end

local cmsgpack = { _NAME = "cmsgpack", _VERSION = "lua-cmsgpack 0.4.0" }

function cmsgpack.pack(...)
    local given = select("#", ...)
    if given == 0 then
        bad_argument(0, "pack", "MessagePack pack needs input.")
    end
    local parts, count = {}, 0
    for place = 1, given do
        count = encode((select(place, ...)), 0, parts, count)
    end
    return concat(parts)
end

local function missing()
    fail("Missing bytes in input.")
end

local decode

local function bytes(data, at, size)
    if at + size - 1 > #data then
        missing()
    end
    return sub(data, at, at + size - 1), at + size
end

local DEEPEST_INPUT = 150 -- about the same limit as in Redis, where the size of C's stack determines it

-- The values that consist of one byte, except nil. Arrays and maps take them from here, because a call costs more.
local ONE_BYTE = { [0xc2] = false, [0xc3] = true }
for first = 0, 0x7f do
    ONE_BYTE[first] = first
end
for first = 0xe0, 0xff do
    ONE_BYTE[first] = first - 256
end

local function array(data, at, size, level)
    if level > DEEPEST_INPUT and size > 0 and at <= #data then
        fail("Bad data format in input.")
    end
    local result = {}
    for place = 1, size do
        local first, second, third = byte(data, at, at + 2)
        local value = ONE_BYTE[first]
        if value ~= nil or first == 0xc0 then
            result[place], at = value, at + 1
        else
            result[place], at = decode(data, at, level, first, second, third)
        end
    end
    return result, at
end

local function map(data, at, size, level)
    if level > DEEPEST_INPUT and size > 0 and at <= #data then
        fail("Bad data format in input.")
    end
    local result, length = {}, #data
    local first, second, third = byte(data, at), nil, nil
    for _ = 1, size do
        local key
        local last = first and first >= 0xa0 and first < 0xc0 and at + first - 0xa0
        if last and last < length then -- a short string, as most keys are
            key, at = sub(data, at + 1, last), last + 1
        else
            key, at = decode(data, at, level, byte(data, at, at + 2))
        end
        first, second, third = byte(data, at, at + 2)
        local value = ONE_BYTE[first]
        if value ~= nil or first == 0xc0 then
            at, first = at + 1, second
        else
            value, at = decode(data, at, level, first, second, third)
            first = byte(data, at)
        end
        if key == nil then
            error("table index is nil", 0)
        elseif key ~= key then
            error("table index is NaN", 0)
        end
        result[key] = value
    end
    return result, at
end

-- The size of the number that follows the first byte of a value.
local SIZES = {
    [0xca] = 4, [0xcb] = 8, [0xcc] = 1, [0xcd] = 2, [0xce] = 4, [0xcf] = 8, [0xd0] = 1, [0xd1] = 2, [0xd2] = 4, [0xd3] = 8,
    [0xd9] = 1, [0xda] = 2, [0xdb] = 4, [0xdc] = 2, [0xdd] = 4, [0xde] = 2, [0xdf] = 4,
}

-- `first`, `second` and `third` are the bytes from `at` on, which the caller has read in one call.
function decode(data, at, level, first, second, third)
    if not first then
        missing()
    elseif first < 0x80 then
        return first, at + 1
    elseif first < 0x90 then
        return map(data, at + 1, first - 0x80, level + 1)
    elseif first < 0xa0 then
        return array(data, at + 1, first - 0x90, level + 1)
    elseif first < 0xc0 then
        local last = at + first - 0xa0
        if last > #data then
            missing()
        end
        return sub(data, at + 1, last), last + 1
    end
    at = at + 1
    local size = SIZES[first]
    if not size then
        if first >= 0xe0 then
            return first - 256, at
        elseif first == 0xc0 then
            return nil, at
        elseif first == 0xc2 or first == 0xc3 then
            return first == 0xc3, at
        end
        fail("Bad data format in input.")
    elseif at + size - 1 > #data then
        missing()
    elseif first <= 0xcb then
        return float_value(data, at, size, true), at + size
    elseif first >= 0xcf and first <= 0xd3 then
        -- As in the original, 64-bit integers are always signed.
        return integer_value(data, at, size, true, true), at + size
    end
    local unsigned = size == 1 and second or size == 2 and second * 256 + third
        or integer_value(data, at, size, true, false)
    if first <= 0xce then
        return unsigned, at + size
    end
    local read = first <= 0xdb and bytes or first <= 0xdd and array or map
    return read(data, at + size, unsigned, level + 1)
end

-- Decode up to `limit` values (0: all). With `shown`, the first result is the offset of the next value, or -1.
local function unpack_some(data, limit, offset, shown)
    if offset < 0 or limit < 0 then
        -- As in the original, the text has the length instead of the limit.
        fail("Invalid request to unpack with offset of " .. offset .. " and limit of " .. #data .. ".")
    elseif offset > #data then
        fail("Start offset " .. offset .. " greater than input length " .. #data .. ".")
    end
    local results, count, at = {}, 0, offset + 1
    while at <= #data and (limit == 0 or count < limit) do
        if count >= 7900 then
            fail("stack overflow (too many values)")
        end
        count = count + 1
        results[count], at = decode(data, at, 0, byte(data, at, at + 2))
    end
    if shown then
        return at > #data and -1 or at - 1, unpack(results, 1, count)
    end
    return unpack(results, 1, count)
end

local function integer_argument(position, name, value, given)
    value = number(position, name, value, given)
    return value >= 0 and floor(value) or -floor(-value)
end

function cmsgpack.unpack(...)
    local data = ...
    if type(data) == "string" and data ~= "" then
        local value, at = decode(data, 1, 0, byte(data, 1, 3))
        if at > #data then
            return value
        end
    end
    return unpack_some(string_of(1, "unpack", (...), select("#", ...)), 0, 0, false)
end

function cmsgpack.unpack_one(...)
    local given = select("#", ...)
    local data, offset = ...
    offset = offset == nil and 0 or integer_argument(2, "unpack_one", offset, given)
    return unpack_some(string_of(1, "unpack_one", data, given), 1, offset, true)
end

function cmsgpack.unpack_limit(...)
    local given = select("#", ...)
    local data, limit, offset = ...
    limit = integer_argument(2, "unpack_limit", limit, given)
    offset = offset == nil and 0 or integer_argument(3, "unpack_limit", offset, given)
    return unpack_some(string_of(1, "unpack_limit", data, given), limit, offset, true)
end

return cmsgpack
