-- Replacements for C functions of "string" and "table" that could run for seconds or hours without calling the hook.
local support, getinfo = ...
local floor, min, find, rep, sub = math.floor, math.min, string.find, string.rep, string.sub
local concat, insert, sort = table.concat, table.insert, table.sort
local error, next, pcall, rawget, rawset, select, type = error, next, pcall, rawget, rawset, select, type
local fail, real, spend = support.fail, support.real, support.spend

local strings, tables = {}, {}

local PIECE_BYTES = 1000000
local PIECE_ELEMENTS = 10000

-- The originals make a string of each 8 KB of their result, and Lua compares these with each other if they are similar.
for _, name in next, { "lower", "upper", "reverse" } do
    local original = string[name]
    strings[name] = function(...)
        local text = ...
        if type(text) ~= "string" then
            text = support.string(1, name, text, select("#", ...))
        end
        if #text <= PIECE_BYTES then
            return original(text)
        end
        local parts, count = {}, floor(#text / PIECE_BYTES) + 1
        for place = 1, count do
            spend(PIECE_BYTES)
            local piece = sub(text, (place - 1) * PIECE_BYTES + 1, place * PIECE_BYTES)
            parts[name == "reverse" and count + 1 - place or place] = original(piece)
        end
        return concat(parts, "", 1, count)
    end
end

local function repeated(text, count)
    if #text * count < 1e6 then
        return rep(text, count)
    end
    spend(#text * count / 8)
    local half = repeated(text, floor(count / 2))
    return count % 2 == 0 and half .. half or half .. half .. text
end

-- The original needs a long time for a large count, even if the string is empty.
function strings.rep(...)
    local text, count = ...
    if type(text) == "string" and text ~= "" and type(count) == "number" and #text * count < 1e6 then
        return rep(text, count)
    end
    local given = select("#", ...)
    text, count = support.string(1, "rep", text, given), support.number(2, "rep", count, given)
    if text == "" or not (count >= 1) then
        return ""
    end
    return repeated(text, floor(count))
end

-- The original moves all elements after the position. It converts the position to an int, so 2147483648 becomes a large
-- negative number.
function tables.insert(...)
    local given = select("#", ...)
    local t, place, value = ...
    if real[t] then
        error(support.READONLY, 0)
    elseif given == 2 then
        return insert(...)
    end
    support.table(1, "insert", t, given)
    if given ~= 3 then
        fail("wrong number of arguments to 'insert'")
    end
    place = support.number(2, "insert", place, given)
    local last = #t + 1
    if place >= 2 ^ 31 then
        return rawset(t, floor(place), value)
    elseif last - place < 1000 then
        return insert(...)
    elseif place >= 1 then
        spend(last - place)
        return insert(...)
    end
    place = floor(place)
    for at = last, place + 1, -1 do
        rawset(t, at, rawget(t, at - 1))
    end
    rawset(t, place, value)
end

-- The original needs half a microsecond for each number.
function tables.concat(...)
    local t, separator, first, last = ...
    if type(t) ~= "table" then
        return concat(...)
    elseif last == nil and first == nil and #t <= PIECE_ELEMENTS then
        spend(#t)
        return concat(...)
    end
    local given = select("#", ...)
    separator = separator == nil and "" or support.string(2, "concat", separator, given)
    first = first == nil and 1 or support.number(3, "concat", first, given)
    last = last == nil and #t or support.number(4, "concat", last, given)
    if not (last - first > PIECE_ELEMENTS and first > -2 ^ 31 and last < 2 ^ 31) or first % 1 ~= 0 or last % 1 ~= 0 then
        return concat(...)
    end
    local parts = {}
    for start = first, last, PIECE_ELEMENTS do
        spend(100 * PIECE_ELEMENTS)
        parts[#parts + 1] = concat(t, separator, start, min(start + PIECE_ELEMENTS - 1, last))
    end
    return concat(parts, separator)
end

function tables.maxn(...)
    local t = ...
    support.table(1, "maxn", t, select("#", ...))
    local most = 0
    for key in next, t do
        if type(key) == "number" and key > most then
            most = key
        end
    end
    return most
end

local function is_less(left, right)
    return left < right
end

local function is_quick_to_sort(t)
    if #t >= 200 then
        return false
    end
    for place = 1, #t do
        local value = rawget(t, place)
        if type(value) == "string" and #value > 1000 then
            return false
        end
    end
    return true
end

-- In the worst case, the number of comparisons is the square of the length. A comparison function in Lua calls the
-- hook, so one is always used for long tables and for long strings.
function tables.sort(...)
    local given = select("#", ...)
    local t, less = ...
    support.table(1, "sort", t, given)
    if less ~= nil and type(less) ~= "function" then
        support.wrong_type(2, "sort", "function", less, given)
    elseif is_quick_to_sort(t) then
        return sort(...)
    elseif not less then
        local ok, problem = pcall(sort, t, is_less)
        if not ok then
            local _, last = find(problem, "^redis:%d+: ")
            error(last and sub(problem, last + 1) or problem, 0)
        end
        return
    elseif getinfo(less, "S").what == "C" then
        return sort(t, function(left, right)
            return (less(left, right))
        end)
    end
    return sort(...)
end

function tables.foreach(...)
    local given = select("#", ...)
    local t, body = ...
    support.table(1, "foreach", t, given)
    if type(body) ~= "function" then
        support.wrong_type(2, "foreach", "function", body, given)
    end
    for key, value in next, t do
        local result = body(key, value)
        if result ~= nil then
            return result
        end
    end
end

function tables.foreachi(...)
    local given = select("#", ...)
    local t, body = ...
    support.table(1, "foreachi", t, given)
    if type(body) ~= "function" then
        support.wrong_type(2, "foreachi", "function", body, given)
    end
    for place = 1, #t do
        local result = body(place, rawget(t, place))
        if result ~= nil then
            return result
        end
    end
end

return strings, tables
