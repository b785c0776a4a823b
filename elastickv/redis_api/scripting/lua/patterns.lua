-- Replacements for string.find, match, gmatch and gsub that can be interrupted.
--
-- Lua's matcher is written in C and does not call the hook. Some patterns would keep it busy for years (".-.-.-.-.-b"),
-- and patterns with many thousand items would overflow the C stack. So each pattern is parsed once to find out how the
-- work grows with the length of the text in the worst case. If the work is small, Lua's matcher does it. Otherwise the
-- matcher in this file does it, which calls the hook.
local support, host_find = ...
local byte, char, find, gmatch, gsub, match, sub =
    string.byte, string.char, string.find, string.gmatch, string.gsub, string.match, string.sub
local concat, floor, max, next, pcall, select, tonumber, tostring, type, unpack =
    table.concat, math.floor, math.max, next, pcall, select, tonumber, tostring, type, unpack
local fail, spend = support.fail, support.spend

local FEW_STEPS, MAX_STEPS, SHORT = support.FEW_STEPS, support.MAX_STEPS, support.SHORT
local C_DEPTH = 200 -- maximum recursion depth of Lua's matcher
local LUA_DEPTH = 10000 -- maximum recursion depth of the matcher below; Lua allows 20000 nested calls
local MAX_CAPTURES = 32
local KEPT = 500 -- number of cached patterns
local SPECIALS = "[%^%$%*%+%?%.%(%[%%%-]"

-- The kinds of items in a pattern.
local ONE, OPTIONAL, STAR, PLUS, MINUS, OPEN, POSITION, CLOSE, BALANCED, FRONTIER, REFERENCE, LAST, END, WRONG =
    1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14
local REPEATED = { ["?"] = OPTIONAL, ["*"] = STAR, ["+"] = PLUS, ["-"] = MINUS }

-- parsing

local sets, set_count = {}, 0

-- The set of bytes that match a class such as "x", "%w" or "[^,]", found with Lua's matcher.
local function set_of(class)
    local set = sets[class]
    if not set then
        set = {}
        local pattern = class == "$" and "^%$" or "^" .. class
        for code = 0, 255 do
            if find(char(code), pattern) then
                set[code] = true
            end
        end
        if set_count >= KEPT then
            sets, set_count = {}, 0
        end
        sets[class], set_count = set, set_count + 1
    end
    return set
end

local ANY = set_of(".")
local NONE = {}

-- Returns the position after the class that begins at `at`, or nil and an error message.
local function after_class(pattern, at)
    local first = byte(pattern, at)
    if first == 37 then -- %
        if at == #pattern then
            return nil, "malformed pattern (ends with '%')"
        end
        return at + 2
    elseif first ~= 91 then -- [
        return at + 1
    end
    at = at + 1
    if byte(pattern, at) == 94 then -- ^
        at = at + 1
    end
    repeat
        if at > #pattern then
            return nil, "malformed pattern (missing ']')"
        end
        at = at + ((byte(pattern, at) == 37 and at < #pattern) and 2 or 1)
    until byte(pattern, at) == 93 -- ]
    return at + 1
end

-- A list of kinds, and one of what belongs to each: a set, a pattern, a number, a message. What is wrong with a pattern
-- is an item too: Lua finds it when it gets there, if ever.
local function parse(pattern, at)
    local kinds, data, count = {}, {}, 0
    local open, captures, sound, depth = {}, 0, true, 0
    local function add(kind, what)
        count = count + 1
        kinds[count], data[count] = kind, what or false
        if kind >= OPTIONAL and kind <= CLOSE then
            depth = depth + 1
        end
    end
    while at <= #pattern do
        local this, following = sub(pattern, at, at), sub(pattern, at + 1, at + 1)
        if this == "(" then
            captures = captures + 1
            if following == ")" then
                add(POSITION)
                at = at + 2
            else
                open[#open + 1] = captures
                add(OPEN)
                at = at + 1
            end
        elseif this == ")" then
            sound = sound and #open > 0
            open[#open] = nil
            add(CLOSE)
            at = at + 1
        elseif this == "$" and following == "" then
            add(LAST)
            at = at + 1
        elseif this == "%" and following == "b" then
            if at + 3 > #pattern then
                add(WRONG, "unbalanced pattern")
                break
            end
            add(BALANCED, "^" .. sub(pattern, at, at + 3))
            at = at + 4
        elseif this == "%" and find(following, "^%d") then
            local number = byte(following) - 48
            sound = sound and number >= 1 and number <= captures
            for place = 1, #open do
                sound = sound and open[place] ~= number
            end
            add(REFERENCE, number)
            at = at + 2
        else
            local frontier = this == "%" and following == "f"
            if frontier then
                at = at + 2
                if byte(pattern, at) ~= 91 then
                    add(WRONG, "missing '[' after '%f' in pattern")
                    break
                end
            end
            local after, problem = after_class(pattern, at)
            if not after then
                add(WRONG, problem)
                break
            end
            local set, kind = set_of(sub(pattern, at, after - 1)), ONE
            if frontier then
                kind = FRONTIER
            elseif REPEATED[sub(pattern, after, after)] then
                kind = REPEATED[sub(pattern, after, after)]
                after = after + 1
            end
            add(kind, set)
            at = after
        end
    end
    sound = sound and #open == 0 and captures <= MAX_CAPTURES and kinds[count] ~= WRONG
    add(END)
    return { kinds = kinds, data = data, captures = captures, sound = sound, depth = depth }
end

local function are_disjoint(left, right)
    for code in next, left do
        if right[code] then
            return false
        end
    end
    return true
end

-- Estimate the work for matching at one position. Returns the power of the text's length with which it grows, and how
-- often it may double in addition.
--
-- The loop begins at the end of the pattern. Its variables describe the rest of the pattern after the current item:
-- `certain`: it matches at every position. `at_end`: it matches at the end of the text. `first`: the set of possible
-- first bytes, if it is known. `failing`: the power of the work until the match fails. `wasted`: the power of the work
-- that is done in vain before the match succeeds.
local function growth(kinds, data)
    local certain, at_end, first, failing, wasted, doublings = true, true, nil, 0, 0, 0
    for place = #kinds - 1, 1, -1 do
        local kind, set = kinds[place], data[place]
        if kind == ONE then
            certain, at_end, first = false, false, set
        elseif kind == LAST then
            certain, first = false, NONE
        elseif kind == OPTIONAL then
            doublings = certain and doublings or doublings + 1
            first = nil
        elseif kind == STAR or kind == PLUS or kind == MINUS then
            local reaches_end = set == ANY and at_end
            if not certain and not (reaches_end and kind ~= MINUS) then
                if first and are_disjoint(first, set) then
                    -- The rest can match only at the end of the run.
                    failing = max(failing, 1)
                else
                    failing = failing + 1
                    wasted = max(wasted, failing)
                end
            end
            certain = (certain or reaches_end) and kind ~= PLUS
            at_end = at_end and kind ~= PLUS
            first = kind == PLUS and set or nil
        elseif kind == BALANCED or kind == REFERENCE or kind == FRONTIER then
            certain, at_end, first, failing = false, false, nil, max(failing, 1)
        end
    end
    return max(failing, wasted), doublings
end

local programs, program_count = {}, 0
local quick = {} -- pattern -> the longest text that Lua's matcher may process without further checks

local function program_of(pattern)
    local program = programs[pattern]
    if program then
        return program
    end
    local text = match(pattern, "^%Z*") -- Lua's matcher stops at a zero byte
    local anchored = byte(text) == 94
    program = parse(text, anchored and 2 or 1)
    local power, doublings = growth(program.kinds, program.data)
    local factor = 2 ^ doublings * max(1, #program.kinds / 16)
    local function longest(steps, exponent)
        if not program.sound or program.depth > C_DEPTH then
            return -1
        end
        return floor((steps / factor) ^ (1 / max(1, exponent)))
    end
    local whole_power = anchored and power or power + 1
    program.text, program.anchored = text, anchored
    program.text_here = anchored and text or "^" .. text
    program.factor, program.power_here, program.power = factor, max(1, power), max(1, whole_power)
    program.longest_here, program.longest = longest(MAX_STEPS, power), longest(MAX_STEPS, whole_power)
    if #pattern <= 200 then
        if program_count >= KEPT then
            programs, quick, program_count = {}, {}, 0
        end
        programs[pattern], program_count = program, program_count + 1
        quick[pattern] = longest(FEW_STEPS, whole_power)
    end
    return program
end

local seen, seen_count = {}, 0

-- Whether Lua's matcher may process this short text without parsing the pattern. This helps scripts that generate a new
-- pattern for each key, for which parsing would take longer than matching.
local function is_harmless(text, pattern)
    if #text > SHORT or #pattern > SHORT or seen[pattern] then
        return false
    end
    if seen_count >= KEPT then
        seen, seen_count = {}, 0
    end
    seen[pattern], seen_count = true, seen_count + 1
    local _, repeats = gsub(pattern, "[*+?%-]", "")
    if repeats > 2 then
        return false
    end
    spend((#text + 1) ^ (repeats + 1))
    return true
end

-- the matcher, which works as in lstrlib.c

local subject, kinds, data -- state of the current match
local level, starts, lengths = 0, {}, {}
local UNFINISHED, IS_POSITION = -1, -2

-- Match the pattern from this item on at `at`. Returns the position after the match, or nil.
local function follow(at, item)
    while true do
        local kind, what = kinds[item], data[item]
        item = item + 1
        if kind == ONE then
            if not what[byte(subject, at)] then
                return nil
            end
            at = at + 1
        elseif kind == OPTIONAL then
            if what[byte(subject, at)] then
                local stop = follow(at + 1, item)
                if stop then
                    return stop
                end
            end
        elseif kind == STAR or kind == PLUS then
            local last = at
            while what[byte(subject, last)] do
                last = last + 1
            end
            for place = last, kind == PLUS and at + 1 or at, -1 do
                local stop = follow(place, item)
                if stop then
                    return stop
                end
            end
            return nil
        elseif kind == MINUS then
            while true do
                local stop = follow(at, item)
                if stop then
                    return stop
                elseif not what[byte(subject, at)] then
                    return nil
                end
                at = at + 1
            end
        elseif kind == OPEN or kind == POSITION then
            if level >= MAX_CAPTURES then
                fail("too many captures")
            end
            level = level + 1
            starts[level], lengths[level] = at, kind == OPEN and UNFINISHED or IS_POSITION
            local stop = follow(at, item)
            if not stop then
                level = level - 1
            end
            return stop
        elseif kind == CLOSE then
            local number = level
            while lengths[number] ~= UNFINISHED do
                number = number - 1
                if number < 1 then
                    fail("invalid pattern capture")
                end
            end
            lengths[number] = at - starts[number]
            local stop = follow(at, item)
            if not stop then
                lengths[number] = UNFINISHED
            end
            return stop
        elseif kind == BALANCED then
            local _, last = find(subject, what, at)
            if not last then
                return nil
            end
            at = last + 1
        elseif kind == FRONTIER then
            if what[at > 1 and byte(subject, at - 1) or 0] or not what[byte(subject, at) or 0] then
                return nil
            end
        elseif kind == REFERENCE then
            if what < 1 or what > level or lengths[what] == UNFINISHED then
                fail("invalid capture index")
            end
            local start, length = starts[what], lengths[what]
            if length == IS_POSITION or sub(subject, at, at + length - 1) ~= sub(subject, start, start + length - 1) then
                return nil
            end
            at = at + length
        elseif kind == LAST then
            return at == #subject + 1 and at or nil
        elseif kind == END then
            return at
        else
            fail(what)
        end
    end
end

local OPEN_CAPTURE = {} -- a capture that is not closed; it is an error only when it is used

local function captures()
    local values = {}
    for number = 1, level do
        local start, length = starts[number], lengths[number]
        if length == UNFINISHED then
            values[number] = OPEN_CAPTURE
        else
            values[number] = length == IS_POSITION and start or sub(subject, start, start + length - 1)
        end
    end
    return unpack(values, 1, level)
end

local function used(...)
    for place = 1, select("#", ...) do
        if select(place, ...) == OPEN_CAPTURE then
            fail("unfinished capture")
        end
    end
    return ...
end

-- string.find from `at` on.
local function search(program, text, at)
    if #text <= program.longest then
        spend(program.factor * (#text) ^ program.power)
        return find(text, program.text, at)
    end
    local last = program.anchored and at or #text + 1
    if #text <= program.longest_here then
        local here, steps = program.text_here, program.factor * (#text) ^ program.power_here
        for place = at, last do
            spend(steps)
            if find(text, here, place) then
                return find(text, here, place)
            end
        end
        return nil
    end
    if program.depth > LUA_DEPTH then
        fail("pattern too complex")
    end
    for place = at, last do
        subject, kinds, data, level = text, program.kinds, program.data, 0
        local stop = follow(place, 1)
        if stop then
            return place, stop - 1, captures()
        end
    end
    return nil
end

-- The captures of a result of `search`, or the complete match when the pattern has no captures.
local function captured(text, first, last, ...)
    if not first then
        return nil
    elseif select("#", ...) == 0 then
        return sub(text, first, last)
    end
    return used(...)
end

-- the functions of the library
--
-- Functions that check arguments must not be called as tail calls, because support.lua inspects the stack.

-- Convert a double to an integer as C does.
local function integer(number)
    if not (number > -2 ^ 63 and number < 2 ^ 63) then
        return -2 ^ 63
    end
    return number < 0 and -floor(-number) or floor(number)
end

-- Check the arguments of string.find and string.match.
local function checked(name, ...)
    local given = select("#", ...)
    local text, pattern, at = ...
    text, pattern = support.string(1, name, text, given), support.string(2, name, pattern, given)
    at = at == nil and 1 or integer(support.number(3, name, at, given))
    if at < 0 then
        at = at + #text + 1
    end
    return text, pattern, at < 1 and 1 or at > #text + 1 and #text + 1 or at
end

local function find_word(text, word, at)
    if #text * #word > 32 * MAX_STEPS then
        local ok, place = pcall(host_find, text, word, at)
        if not ok or type(place) ~= "number" then
            fail("not enough memory")
        elseif place == 0 then
            return nil
        end
        return place, place + #word - 1
    end
    spend(#text * (1 + #word / 32))
    return find(text, word, at, true)
end

local strings = {}

function strings.find(...)
    local text, pattern = ...
    local longest = quick[pattern]
    if longest and type(text) == "string" and #text <= longest then
        return find(...)
    end
    local at
    text, pattern, at = checked("find", ...)
    if is_harmless(text, pattern) then
        return find(...)
    end
    if select(4, ...) or not find(match(pattern, "^%Z*"), SPECIALS) then
        if #pattern <= 16 and not quick[pattern] then
            program_of(pattern)
        end
        return find_word(text, pattern, at)
    end
    return used(search(program_of(pattern), text, at))
end

function strings.match(...)
    local text, pattern = ...
    local longest = quick[pattern]
    if longest and type(text) == "string" and #text <= longest then
        return match(...)
    end
    local at
    text, pattern, at = checked("match", ...)
    if is_harmless(text, pattern) then
        return match(...)
    end
    return captured(text, search(program_of(pattern), text, at))
end

function strings.gmatch(...)
    local given = select("#", ...)
    local text, pattern = ...
    text, pattern = support.string(1, "gmatch", text, given), support.string(2, "gmatch", pattern, given)
    if is_harmless(text, pattern) then
        return gmatch(text, pattern)
    end
    if byte(pattern) == 94 then
        pattern = "%" .. pattern -- "^" is not an anchor here
    end
    local program = program_of(pattern)
    if #text <= program.longest then
        spend(program.factor * (#text) ^ program.power)
        return gmatch(text, pattern)
    end
    local at = 1
    local function step(first, last, ...)
        if first then
            at = last < first and first + 1 or last + 1
        end
        return captured(text, first, last, ...)
    end
    return function()
        if at <= #text + 1 then
            return step(search(program, text, at))
        end
    end
end
strings.gfind = strings.gmatch

-- Parse a replacement string into a list of strings and capture numbers.
local function template(text)
    local pieces, at = {}, 1
    while true do
        local mark = find(text, "%", at, true)
        pieces[#pieces + 1] = sub(text, at, (mark or 0) - 1)
        if not mark then
            return pieces
        end
        local following = sub(text, mark + 1, mark + 1)
        pieces[#pieces + 1] = tonumber(following) or following == "" and "\0" or following
        at = mark + 2
    end
end

function strings.gsub(...)
    local text, pattern, by, most = ...
    local longest = quick[pattern]
    local is_short = type(by) ~= "string" or #by <= SHORT -- Lua reads the replacement again for each match
    if longest and by and is_short and most == nil and type(text) == "string" and #text <= longest then
        return gsub(text, pattern, by)
    end
    local given = select("#", ...)
    text, pattern = support.string(1, "gsub", text, given), support.string(2, "gsub", pattern, given)
    most = most == nil and #text + 1 or (integer(support.number(4, "gsub", most, given)) + 2 ^ 31) % 2 ^ 32 - 2 ^ 31
    local kind, pieces = type(by), nil
    if kind == "string" or kind == "number" then
        pieces = template(tostring(by))
    elseif kind ~= "function" and kind ~= "table" then
        support.bad_argument(3, "gsub", "string/function/table expected")
    end
    if is_short and is_harmless(text, pattern) then
        return gsub(text, pattern, by, most)
    end
    local program = program_of(pattern)
    if pieces and #text <= program.longest and (#text + 1) * #pieces <= 8 * MAX_STEPS then
        local known = true
        for place = 1, #pieces do
            known = known and (type(pieces[place]) == "string" or pieces[place] <= max(1, program.captures))
        end
        if known then
            spend(program.factor * (#text) ^ program.power)
            return gsub(text, pattern, by, most)
        end
    end

    -- The replacement for the match `whole`. Its captures follow, or `whole` again when there are none.
    local function replacement(whole, ...)
        local value
        if kind == "function" then
            value = by(used(...))
        elseif kind == "table" then
            value = by[used((...))]
        else
            local words = {}
            for place = 1, #pieces do
                local piece = pieces[place]
                if piece == 0 then
                    piece = whole
                elseif type(piece) == "number" then
                    if piece > select("#", ...) then
                        fail("invalid capture index")
                    end
                    piece = used((select(piece, ...)))
                end
                words[place] = piece
            end
            return concat(words)
        end
        if not value then
            return whole
        elseif type(value) ~= "string" and type(value) ~= "number" then
            fail("invalid replacement value (a " .. type(value) .. ")")
        end
        return value
    end

    local parts, count, at, copied, replaced = {}, 0, 1, 1, 0
    -- Replace one match. Returns whether to continue.
    local function step(first, last, ...)
        if not first then
            return false
        end
        parts[count + 1] = sub(text, copied, first - 1)
        local whole = sub(text, first, last)
        if select("#", ...) == 0 then
            parts[count + 2] = replacement(whole, whole)
        else
            parts[count + 2] = replacement(whole, ...)
        end
        count, copied, replaced = count + 2, last + 1, replaced + 1
        at = last < first and first + 1 or last + 1
        return at <= #text + 1 and not program.anchored
    end
    while replaced < most and step(search(program, text, at)) do
    end
    parts[count + 1] = sub(text, copied)
    return concat(parts), replaced
end

return strings
