-- The `struct` library, compatible with that of Roberto Ierusalimschy in Redis: packs values as C structures.
--
-- A format is parsed once into a list of items.
local support, numbers, band = ...
local fail, bad_argument, number, string_of = support.fail, support.bad_argument, support.number, support.string
local select, floor, rep, sub, find = select, math.floor, string.rep, string.sub, string.find
local concat, tonumber, type, unpack = table.concat, tonumber, type, unpack
local integer_bytes, integer_value = numbers.integer_bytes, numbers.integer_value
local float_bytes, float_value = numbers.float_bytes, numbers.float_value

local LARGEST_INTEGER, INT_MAX = 32, 2147483647
local KEPT = 2000 -- number of items in all cached formats

-- The kinds of items. An error in the format is an item, too, because errors of earlier values come first.
local INTEGER, FLOAT, CHARACTERS, STRING, ZERO, SETTING, UNKNOWN, WRONG = 1, 2, 3, 4, 5, 6, 7, 8
local KINDS = {
    b = INTEGER, B = INTEGER, h = INTEGER, H = INTEGER, l = INTEGER, L = INTEGER, T = INTEGER, i = INTEGER, I = INTEGER,
    f = FLOAT, d = FLOAT, c = CHARACTERS, s = STRING, x = ZERO,
    [" "] = SETTING, ["<"] = SETTING, [">"] = SETTING, ["!"] = SETTING,
}
local SIZES = { b = 1, B = 1, h = 2, H = 2, l = 8, L = 8, T = 8, f = 4, d = 8, x = 1 }
local DEFAULTS = { c = 1, i = 4, I = 4, ["!"] = 8 } -- of the options that a number may follow
local SIGNED = { b = true, h = true, l = true, i = true }

local function problem_of(option, size)
    if size > INT_MAX then
        return "integral size overflow"
    elseif KINDS[option] == INTEGER and size > LARGEST_INTEGER then
        return "integral size " .. size .. " is larger than limit of " .. LARGEST_INTEGER
    elseif option == "!" and (size == 0 or band(size, size - 1) ~= 0) then
        return "alignment " .. size .. " is not a power of 2"
    end
end

local formats, item_count = {}, 0

local function parse(fmt)
    local items, at, big, align = {}, 1, false, 1
    while at <= #fmt do
        local option = sub(fmt, at, at)
        local kind, size = KINDS[option] or UNKNOWN, SIZES[option] or DEFAULTS[option] or 0
        local _, last = find(fmt, "^%d+", at + 1)
        if last and DEFAULTS[option] then
            size, at = tonumber(sub(fmt, at + 1, last)), last
        end
        at = at + 1
        local problem = problem_of(option, size)
        if problem then
            items[#items + 1] = { kind = WRONG, size = 0, option = option, problem = problem }
            break
        elseif option == "!" then
            align, size = size, 0
        elseif option == "<" or option == ">" then
            big = option == ">"
        end
        local unit = size < align and size or align
        items[#items + 1] = {
            kind = kind, size = size, big = big, option = option, signed = SIGNED[option] or false,
            unit = unit > 1 and kind ~= CHARACTERS and unit,
        }
    end
    if #fmt <= support.SHORT then
        if item_count >= KEPT then
            formats, item_count = {}, 0
        end
        formats[fmt], item_count = items, item_count + #items
    end
    return items
end

-- This is the formula of the original, whose result differs for units that are not powers of two.
local function padding(length, unit)
    return band(unit - band(length, unit - 1), unit - 1)
end

local function refuse(item, name)
    if item.kind == WRONG then
        fail(item.problem)
    end
    bad_argument(1, name, "invalid format option '" .. item.option .. "'")
end

local struct = {}

-- In errors, the original also counts a nil after the arguments.
function struct.pack(...)
    local arguments = { ... }
    local items = formats[arguments[1]] or parse(string_of(1, "pack", arguments[1], select("#", ...)))
    local parts, count, next_argument, length = {}, 0, 2, 0
    for place = 1, #items do
        local item = items[place]
        local kind, size, part = item.kind, item.size, nil
        if item.unit then
            local pad = padding(length, item.unit)
            count, length = count + 1, length + pad
            parts[count] = rep("\0", pad)
        end
        if kind <= FLOAT then
            local value = arguments[next_argument]
            if type(value) ~= "number" then
                value = number(next_argument, "pack", value, next_argument)
            end
            next_argument = next_argument + 1
            if kind == INTEGER then
                part = integer_bytes(value < 0 and value + -value % 1 or value - value % 1, size, item.big)
            else
                part = float_bytes(value, size, item.big)
            end
        elseif kind <= STRING then
            part = string_of(next_argument, "pack", arguments[next_argument], next_argument)
            next_argument = next_argument + 1
            if #part < size then
                bad_argument(next_argument, "pack", "string too short")
            elseif kind == STRING then
                part = part .. "\0"
            elseif size > 0 then
                part = sub(part, 1, size)
            end
        elseif kind == ZERO then
            part = "\0"
        elseif kind ~= SETTING then
            refuse(item, "pack")
        end
        if part then
            count, length = count + 1, length + #part
            parts[count] = part
        end
    end
    return count == 1 and parts[1] or concat(parts)
end

function struct.unpack(...)
    local fmt, data, position = ...
    local items = formats[fmt] or parse(string_of(1, "unpack", fmt, select("#", ...)))
    if type(data) ~= "string" then
        data = string_of(2, "unpack", data, select("#", ...))
    end
    position = position == nil and 1 or floor(number(3, "unpack", position, 3))
    if not (position >= 1) then
        bad_argument(3, "unpack", "offset must be 1 or greater")
    end
    local results, count, stop = {}, 0, #data + 1
    for place = 1, #items do
        local item = items[place]
        local kind, size = item.kind, item.size
        if item.unit then
            position = position + padding(position - 1, item.unit)
        end
        if position + size > stop and (kind ~= WRONG or item.option == "!") then
            bad_argument(2, "unpack", "data string too short")
        elseif count >= 7900 then
            fail("stack overflow (too many results)")
        elseif kind == INTEGER then
            count = count + 1
            results[count] = integer_value(data, position, size, item.big, item.signed)
        elseif kind == FLOAT then
            count = count + 1
            results[count] = float_value(data, position, size, item.big)
        elseif kind == CHARACTERS then
            if size == 0 then
                size = count > 0 and tonumber(results[count])
                if not size then
                    fail("format 'c0' needs a previous size")
                end
                count = count - 1
                size = floor(size)
                if not (size >= 0 and position + size <= stop) then
                    bad_argument(2, "unpack", "data string too short")
                end
            end
            count = count + 1
            results[count] = sub(data, position, position + size - 1)
        elseif kind == STRING then
            local zero = find(data, "\0", position, true)
            if not zero then
                fail("unfinished string in data")
            end
            count = count + 1
            results[count] = sub(data, position, zero - 1)
            size = zero - position + 1
        elseif kind > SETTING then
            refuse(item, "unpack")
        end
        position = position + size
    end
    results[count + 1] = position
    return unpack(results, 1, count + 1)
end

function struct.size(...)
    local fmt = ...
    local items = formats[fmt] or parse(string_of(1, "size", fmt, select("#", ...)))
    local length = 0
    for place = 1, #items do
        local item = items[place]
        local kind = item.kind
        if kind == STRING then
            bad_argument(1, "size", "option 's' has no fixed size")
        elseif kind == CHARACTERS and item.size == 0 then
            bad_argument(1, "size", "option 'c0' has no fixed size")
        elseif kind == WRONG or (kind == UNKNOWN and not find(item.option, "%w")) then
            refuse(item, "size")
        end
        length = length + (item.unit and padding(length, item.unit) or 0) + item.size
    end
    return length
end

return struct
