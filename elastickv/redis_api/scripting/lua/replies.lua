-- Converts the result of a script to RESP, with the rules of luaReplyToRedisReply in Redis.
--
-- Strings, numbers, booleans and nil are returned unchanged, because the host encodes them. For all others, two values
-- are returned: a text and its kind.
local support, STATUS, ERROR, RAW = ...
local concat, format, getmetatable, next, rawget, type = table.concat, string.format, getmetatable, next, rawget, type
local gsub, find, sub = string.gsub, string.find, string.sub

-- hiredis, with which followers and many clients read replies, takes no more than 1023 levels, and EXEC adds one.
-- Redis gives up at 8000, with the same error.
local DEEPEST = 1000

-- Redis uses C strings here, which end at a zero byte.
local function cut(text)
    local zero = find(text, "\0", 1, true)
    return zero and sub(text, 1, zero - 1) or text
end

local function line(text)
    if find(text, "[\r\n]") then
        return (gsub(text, "[\r\n]", " "))
    end
    return text
end

local function is_text(value)
    return type(value) == "string"
end

-- A reply is collected as a list of its lines, without their ends. So strings are not copied before they are joined.

-- The lines that consist of `mark` and a number. Those of small numbers are kept, because formatting them is slow.
local function lines_of(mark)
    local form = mark .. "%d"
    return setmetatable({}, {
        __index = function(lines, number)
            local text = format(form, number)
            if number >= 0 and number < 1024 and number % 1 == 0 then
                lines[number] = text
            end
            return text
        end,
    })
end
local ARRAYS, BULKS, INTEGERS = lines_of("*"), lines_of("$"), lines_of(":")

local function bulk(text)
    return BULKS[#text] .. "\r\n" .. text
end

local double_text -- a host function that formats a double
local null, yes, no -- they depend on both protocol versions
local resp3

local append

local function append_map(map, parts, count, depth)
    local size = 0
    for _ in next, map do
        size = size + 1
    end
    parts[count] = resp3 and "%" .. size or "*" .. 2 * size
    for key, value in next, map do
        count = append(key, parts, count, depth)
        count = append(value, parts, count, depth)
    end
    return count
end

local function append_set(set, parts, count, depth)
    local size = 0
    for _ in next, set do
        size = size + 1
    end
    parts[count] = (resp3 and "~" or "*") .. size
    for member in next, set do
        count = append(member, parts, count, depth)
    end
    return count
end

-- Append a table that stands for another type than an array. Returns nil if it does not.
local function append_special(value, parts, count, depth)
    local field = rawget(value, "err")
    if is_text(field) then
        parts[count] = "-" .. line(cut(field))
        return count
    end
    field = rawget(value, "ok")
    if is_text(field) then
        parts[count] = "+" .. line(cut(field))
        return count
    end
    field = rawget(value, "double")
    if type(field) == "number" then
        support.room()
        local text = double_text(field)
        parts[count] = resp3 and "," .. text or bulk(text)
        return count
    end
    field = rawget(value, "map")
    if type(field) == "table" then
        return append_map(field, parts, count, depth)
    end
    field = rawget(value, "set")
    if type(field) == "table" then
        return append_set(field, parts, count, depth)
    end
    field = rawget(value, "big_number")
    if is_text(field) then
        field = line(field)
        parts[count] = resp3 and "(" .. field or bulk(field)
        return count
    end
    field = rawget(value, "verbatim_string")
    if type(field) == "table" then
        local text, kind = rawget(field, "string"), rawget(field, "format")
        if is_text(text) and is_text(kind) then
            kind = sub(kind .. "   ", 1, 3)
            parts[count] = resp3 and "=" .. #text + 4 .. "\r\n" .. kind .. ":" .. text or bulk(text)
            return count
        end
    end
end

local function append_table(value, parts, count, depth)
    local plain = getmetatable(value) == nil
    if not plain or value.err or value.ok or value.double or value.map or value.set or value.big_number
        or value.verbatim_string then
        local last = append_special(value, parts, count, depth)
        if last then
            return last
        end
    end
    local here, size = count, 0
    while true do
        local element = plain and value[size + 1] or rawget(value, size + 1)
        if element == nil then
            parts[here] = ARRAYS[size]
            return count
        end
        size = size + 1
        if type(element) == "string" then -- the most frequent case, without a call
            parts[count + 1] = BULKS[#element]
            count = count + 2
            parts[count] = element
        else
            count = append(element, parts, count, depth)
        end
    end
end

function append(value, parts, count, depth)
    count = count + 1
    local kind = type(value)
    if kind == "string" then
        parts[count] = BULKS[#value]
        count = count + 1
        parts[count] = value
    elseif kind == "number" then
        parts[count] = INTEGERS[value]
    elseif kind == "boolean" then
        parts[count] = value and yes or no
    elseif kind == "table" then
        if depth > DEEPEST then
            parts[count] = "-ERR reached lua stack limit"
            return count
        end
        parts[count] = ""
        return append_table(value, parts, count, depth + 1)
    else
        parts[count] = null
    end
    return count
end

-- `client`: the protocol version of the client. `script`: that of redis.setresp.
local function answer(value, client, script)
    local kind = type(value)
    if kind == "string" or kind == "number" then
        return value
    elseif kind == "boolean" then
        if script == 3 then
            if client == 3 then
                return value and "#t\r\n" or "#f\r\n", RAW
            end
            return value and 1 or 0
        end
        return value or nil
    elseif kind ~= "table" then
        return nil
    end
    local field = rawget(value, "err")
    if field and is_text(field) then
        return cut(field), ERROR
    end
    field = rawget(value, "ok")
    if field and is_text(field) then
        return line(cut(field)), STATUS
    end
    resp3 = client == 3
    null = resp3 and "_" or "$-1"
    if script == 3 then
        yes, no = resp3 and "#t" or ":1", resp3 and "#f" or ":0"
    else
        yes, no = ":1", null
    end
    local parts = support.new_parts()
    local count = append(value, parts, 0, 0) + 1
    parts[count] = ""
    return concat(parts, "\r\n", 1, count), RAW
end

return answer, function(text)
    double_text = text
end
