-- The `cjson` library, compatible with Mark Pulford's lua-cjson 2.1 in Redis, with the same limits and error texts.
local support, host_unescape = ...
local fail, bad_argument, string_of, wrong_type = support.fail, support.bad_argument, support.string, support.wrong_type
local spend = support.spend
local next, pcall, rawget, select, tonumber, type = next, pcall, rawget, select, tonumber, type
local byte, char, find, format, gsub, lower, match, sub = string.byte, string.char, string.find, string.format, string.gsub, string.lower, string.match, string.sub
local concat, floor = table.concat, math.floor
local newproxy, getmetatable = newproxy, getmetatable

local INT_MAX = 2147483647

local null = newproxy(true)
do
    local behaviour = getmetatable(null)
    behaviour.__tostring = function()
        return "userdata: (nil)"
    end
    behaviour.__metatable = false
end

-- encoding

local ESCAPES = {}
for code = 0, 31 do
    ESCAPES[char(code)] = format("\\u%04x", code)
end
ESCAPES["\b"], ESCAPES["\t"], ESCAPES["\n"], ESCAPES["\f"], ESCAPES["\r"] = "\\b", "\\t", "\\n", "\\f", "\\r"
ESCAPES['"'], ESCAPES["\\"], ESCAPES["/"], ESCAPES["\127"] = '\\"', "\\\\", "\\/", "\\u007f"
local NEEDS_ESCAPE = '[%z\1-\31"\\/\127]'

-- All other characters, the most frequent first, because the matcher tries them in this order.
local PLAIN = "^[a-~0-Z !#-.[%]^_`\128-\255]*"
local SHORT = support.SHORT

local function escaped(text)
    if #text > SHORT then
        spend(4 * #text)
    end
    local _, last = find(text, PLAIN)
    return last == #text and text or (gsub(text, NEEDS_ESCAPE, ESCAPES))
end

local KEPT = 1000 -- number of cached names
local names, name_count = {}, 0

-- The name of a member of an object, with its quotes and the colon.
local function name_of(key)
    local name = '"' .. escaped(key) .. '":'
    if #key <= SHORT then
        if name_count >= KEPT then
            names, name_count = {}, 0
        end
        names[key], name_count = name, name_count + 1
    end
    return name
end

local function cannot_serialise(kind, reason)
    fail("Cannot serialise " .. kind .. ": " .. reason)
end

-- The length of an array; nil if the table is an object.
local function array_size(config, value)
    local most, items = 0, 0
    for key in next, value do
        items = items + 1
        if key ~= items and (type(key) ~= "number" or key < 1 or floor(key) ~= key) then
            return nil
        elseif key > most then
            most = key
        end
    end
    if config.sparse_ratio > 0 and most > items * config.sparse_ratio and most > config.sparse_safe then
        if not config.sparse_convert then
            cannot_serialise("table", "excessively sparse array")
        end
        return nil
    end
    return most > 0 and most or nil
end

local function number_text(config, value)
    local fraction = value % 1
    if fraction == 0 and value > 0 and value < config.least_rounded then
        return format("%d", value)
    elseif fraction ~= fraction then -- the value is not finite
        if config.encode_invalid == "off" then
            cannot_serialise("number", "must not be NaN or Inf")
        elseif config.encode_invalid == "null" then
            return "null"
        elseif value ~= value then
            return "nan"
        end
    end
    return format(config.number_format, value)
end

-- Append `before` and the value to the first `count` of the parts. Returns their new number.
local function append(config, value, depth, parts, count, before)
    local kind = type(value)
    count = count + 1
    if kind == "string" then
        parts[count] = before .. '"' .. escaped(value) .. '"'
    elseif kind == "number" then
        parts[count] = before .. number_text(config, value)
    elseif kind == "table" then
        depth = depth + 1
        if depth > config.encode_depth then
            fail("Cannot serialise, excessive nesting (" .. depth .. ")")
        end
        local size = array_size(config, value)
        parts[count] = before .. (size and "[" or "{")
        before = ""
        if size then
            for place = 1, size do
                count = append(config, rawget(value, place), depth, parts, count, before)
                before = ","
            end
        else
            for key, member in next, value do
                local name = names[key]
                if not name then
                    kind = type(key)
                    if kind ~= "string" and kind ~= "number" then
                        cannot_serialise(kind, "table key must be a number or string")
                    end
                    name = kind == "string" and name_of(key) or '"' .. number_text(config, key) .. '":'
                end
                count = append(config, member, depth, parts, count, before .. name)
                before = ","
            end
        end
        count = count + 1
        parts[count] = size and "]" or "}"
    elseif kind == "boolean" then
        parts[count] = before .. (value and "true" or "false")
    elseif value == nil or value == null then
        parts[count] = before .. "null"
    else
        cannot_serialise(kind, "type not supported")
    end
    return count
end

-- decoding

local ONE_CHARACTER = {
    [byte("{")] = "T_OBJ_BEGIN", [byte("}")] = "T_OBJ_END", [byte("[")] = "T_ARR_BEGIN", [byte("]")] = "T_ARR_END",
    [byte(",")] = "T_COMMA", [byte(":")] = "T_COLON", [0] = "T_END",
}
local UNESCAPED = {}
for letter, plain in next, { ['"'] = '"', ["\\"] = "\\", ["/"] = "/", b = "\b", t = "\t", n = "\n", f = "\f", r = "\r" } do
    UNESCAPED[byte(letter)] = plain
end
local NUMBER_FORMS = {
    "^[-+]?0[xX]%x+", "^[-+]?%d+%.?%d*[eE][-+]?%d+", "^[-+]?%d+%.?%d*", "^[-+]?%.%d+[eE][-+]?%d+", "^[-+]?%.%d+",
    "^[-+]?[iI][nN][fF][iI][nN][iI][tT][yY]", "^[-+]?[iI][nN][fF]", "^[-+]?[nN][aA][nN]",
}
local QUOTE, MINUS, ZERO, NINE, SPACE, COMMA, COLON, U = byte('"-09 ,:u', 1, -1)
local ARRAY_BEGIN, ARRAY_END, OBJECT_BEGIN, OBJECT_END = byte("[]{}", 1, -1)
local CONTINUES_NUMBER = { [byte("e")] = true, [byte("E")] = true, [byte("x")] = true, [byte("X")] = true }

local function utf8(code)
    if code < 0x80 then
        return char(code)
    elseif code < 0x800 then
        return char(0xC0 + floor(code / 64), 0x80 + code % 64)
    elseif code < 0x10000 then
        return char(0xE0 + floor(code / 4096), 0x80 + floor(code / 64) % 64, 0x80 + code % 64)
    end
    return char(0xF0 + floor(code / 262144), 0x80 + floor(code / 4096) % 64, 0x80 + floor(code / 64) % 64, 0x80 + code % 64)
end

-- Decode the unicode escape whose backslash is at `at`. Returns the character and the position after it, or nil.
local function unicode_escape(text, at)
    local digits = match(text, "^\\u(%x%x%x%x)", at)
    if not digits then
        return nil
    end
    local code = tonumber(digits, 16)
    if code < 0xD800 or code > 0xDFFF then
        return utf8(code), at + 6
    end
    digits = code < 0xDC00 and match(text, "^\\u([Dd][c-fC-F]%x%x)", at + 6)
    if not digits then
        return nil
    end
    return utf8((code - 0xD800) * 1024 + tonumber(digits, 16) - 0xDC00 + 0x10000), at + 12
end

-- The positions of the first zero byte, and of that or the next backslash. Strings that end earlier are plain.
local first_zero, plain_until

local function find_escape(text, at)
    local backslash = find(text, "\\", at, true)
    plain_until = backslash and backslash < first_zero and backslash or first_zero
end

local LONGEST_FOR_HOST = 1000000 -- in bytes, because the search for the end of a string cannot be interrupted

-- Let the host decode a string with escapes, which is five times as fast for JSON within JSON. Returns the string and
-- the position after it, or nothing if that is not strict JSON in UTF-8, or if its last character is a backslash.
local function unescaped(text, at)
    local _, last = find(text, '[^\\]"', plain_until)
    spend(4 * ((last or #text) - at))
    if last then
        support.room(2 * (last - at))
        local ok, plain, failure = pcall(host_unescape, sub(text, at, last))
        if ok and plain and not failure then
            find_escape(text, last)
            return plain, last + 1
        end
    end
end

-- Read a string. `at` is the position after the opening quote. Returns kind, value, end and start.
local function string_token(text, at)
    local begin, parts, count, close = at - 1, {}, 1, 0
    while true do
        if close < at then
            close = find(text, '"', at, true) or 1 / 0
        end
        local special = plain_until
        if close < special then
            parts[count] = sub(text, at, close - 1)
            return "T_STRING", concat(parts), close + 1, begin
        elseif special == first_zero then
            return "T_ERROR", "unexpected end of string", at, special
        end
        local letter = close == special + 1 and QUOTE or byte(text, special + 1)
        local plain, finish = UNESCAPED[letter], special + 2
        if letter == U then
            plain, finish = unicode_escape(text, special)
        end
        if not plain then
            return "T_ERROR", letter == U and "invalid unicode escape code" or "invalid escape code", special, special
        end
        parts[count] = at == special and plain or sub(text, at, special - 1) .. plain
        count, at = count + 1, finish
        find_escape(text, at)
    end
end

-- Formats that strtod accepts but JSON does not: hexadecimal, leading zeros, a plus sign, infinity and NaN.
local function is_invalid_number(text, at)
    local c = sub(text, at, at)
    if c == "+" then
        return true
    end
    if c == "-" then
        at = at + 1
        c = sub(text, at, at)
    end
    if c == "0" then
        return find(text, "^[xX%d]", at + 1) ~= nil
    end
    if find(c, "%d") then
        return false
    end
    local word = lower(sub(text, at, at + 2))
    return word == "inf" or word == "nan"
end

-- Read a number at `at` as strtod does, which is Lua's tonumber. Returns the value and the position after it, or nil.
local function read_number(text, at)
    for place = 1, #NUMBER_FORMS do
        local _, last = find(text, NUMBER_FORMS[place], at)
        local value = last and tonumber(sub(text, at, last))
        if value then
            return value, last + 1
        end
    end
end

local function number_token(text, at)
    local _, last = find(text, "^-?%d+%.?%d*", at)
    if last and not CONTINUES_NUMBER[byte(text, last + 1)] then
        return "T_NUMBER", tonumber(sub(text, at, last)), last + 1, at
    end
    local value, finish = read_number(text, at)
    if not value then
        return "T_ERROR", "invalid number", at, at
    end
    return "T_NUMBER", value, finish, at
end

local function token(config, text, at)
    local c = byte(text, at)
    while c == 32 or c == 10 or c == 13 or c == 9 do
        at = at + 1
        c = byte(text, at)
    end
    if c == QUOTE then
        return string_token(text, at + 1)
    end
    local punctuation = ONE_CHARACTER[c or 0]
    if punctuation then
        return punctuation, nil, at + 1, at
    end
    if c == MINUS or (c >= ZERO and c <= NINE) then
        if not config.decode_invalid and is_invalid_number(text, at) then
            return "T_ERROR", "invalid number", at, at
        end
        return number_token(text, at)
    end
    if sub(text, at, at + 3) == "true" then
        return "T_BOOLEAN", true, at + 4, at
    elseif sub(text, at, at + 4) == "false" then
        return "T_BOOLEAN", false, at + 5, at
    elseif sub(text, at, at + 3) == "null" then
        return "T_NULL", null, at + 4, at
    elseif config.decode_invalid and is_invalid_number(text, at) then
        return number_token(text, at)
    end
    return "T_ERROR", "invalid token", at, at
end

local function unexpected(wanted, kind, value, at)
    local found = kind == "T_ERROR" and value or kind
    fail("Expected " .. wanted .. " but found " .. found .. " at character " .. at)
end

-- Calls of functions take most of the time. So the functions below recognise what is usual by the character `c` at
-- `at`, and leave everything else, including all errors, to `token`.

-- Skip the token at `at`, which must be of this kind or, if that is given, `last`. Returns the position after it, and
-- whether it is the latter.
local function skip(config, text, at, wanted, expected, last)
    local kind, value, finish, begin = token(config, text, at)
    if kind ~= expected and kind ~= last then
        unexpected(wanted, kind, value, begin)
    end
    return finish, kind == last
end

local array, object

local function value_at(config, text, depth, at, c)
    while c == SPACE or c == 10 or c == 13 or c == 9 do
        at = at + 1
        c = byte(text, at)
    end
    if c == QUOTE then
        local close = find(text, '"', at + 1, true)
        if close and close < plain_until then
            return sub(text, at + 1, close - 1), close + 1
        elseif #text <= LONGEST_FOR_HOST then
            local plain, finish = unescaped(text, at)
            if plain then
                return plain, finish
            end
        end
    elseif c == OBJECT_BEGIN or c == ARRAY_BEGIN then
        if depth >= config.decode_depth then
            fail("Found too many nested data structures (" .. depth + 1 .. ") at character " .. at)
        end
        return (c == OBJECT_BEGIN and object or array)(config, text, depth + 1, at + 1)
    elseif c and c > ZERO and c <= NINE then
        local digits = match(text, "^%d+%.?%d*", at)
        if not CONTINUES_NUMBER[byte(text, at + #digits)] then
            return digits + 0, at + #digits
        end
    end
    local kind, value, finish, begin = token(config, text, at)
    if value == nil or kind == "T_ERROR" then
        unexpected("value", kind, value, begin)
    end
    return value, finish
end

local function skip_spaces(text, at)
    local _, last = find(text, "^[ \n\r\t]*", at)
    return last + 1, byte(text, last + 1)
end

function array(config, text, depth, at)
    local result, count, c, mark = {}, 0, byte(text, at), nil
    if c and c <= SPACE then
        at, c = skip_spaces(text, at)
    end
    if c == ARRAY_END then
        return result, at + 1
    end
    while true do
        count = count + 1
        result[count], at = value_at(config, text, depth, at, c)
        mark, c = byte(text, at, at + 1)
        if mark == COMMA then
            at = at + 1
        elseif mark == ARRAY_END then
            return result, at + 1
        else
            at, mark = skip(config, text, at, "comma or array end", "T_COMMA", "T_ARR_END")
            if mark then
                return result, at
            end
            c = byte(text, at)
        end
    end
end

function object(config, text, depth, at)
    local result, c, first, mark, key = {}, byte(text, at), true, nil, nil
    while true do
        if c and c <= SPACE then
            at, c = skip_spaces(text, at)
        end
        local close = c == QUOTE and find(text, '"', at + 1, true)
        if close and close < plain_until then
            key, at = sub(text, at + 1, close - 1), close + 1
        elseif first and c == OBJECT_END then
            return result, at + 1
        else
            local kind, begin
            kind, key, at, begin = token(config, text, at)
            if kind ~= "T_STRING" then
                unexpected("object key string", kind, key, begin)
            end
        end
        mark, c = byte(text, at, at + 1)
        if mark == COLON then
            at = at + 1
        else
            at = skip(config, text, at, "colon", "T_COLON")
            c = byte(text, at)
        end
        result[key], at = value_at(config, text, depth, at, c)
        mark, c = byte(text, at, at + 1)
        if mark == COMMA then
            at = at + 1
        elseif mark == OBJECT_END then
            return result, at + 1
        else
            at, mark = skip(config, text, at, "comma or object end", "T_COMMA", "T_OBJ_END")
            if mark then
                return result, at
            end
            c = byte(text, at)
        end
        first = false
    end
end

local function decode(config, text)
    spend(#text / 8)
    first_zero = find(text, "\0", 1, true) or #text + 1
    find_escape(text, 1)
    local result, at = value_at(config, text, 0, 1, byte(text, 1))
    if at <= #text then
        skip(config, text, at, "the end", "T_END")
    end
    return result
end

-- the module

local function arguments(name, most, ...)
    if select("#", ...) > most then
        bad_argument(most + 1, name, "found too many arguments")
    end
    return ...
end

local function integer_option(config, field, name, position, value, least, most)
    if value ~= nil then
        value = support.number(position, name, value, position)
        value = value >= 0 and floor(value) or -floor(-value)
        if value < least or value > most then
            bad_argument(1, name, format("expected integer between %d and %d", least, most))
        end
        config[field] = value
    end
    return config[field]
end

local function flag_option(config, field, name, value)
    if value ~= nil then
        if type(value) ~= "boolean" then
            wrong_type(1, name, "boolean", value, 1)
        end
        config[field] = value
    end
    return config[field]
end

local function choice(name, value, allowed)
    if value == true then
        return "on"
    elseif value == false then
        return "off"
    end
    local word = string_of(1, name, value, 1)
    if not allowed[word] then
        bad_argument(1, name, "invalid option '" .. word .. "'")
    end
    return word
end

local function shown(word)
    if word == "null" then
        return word
    end
    return word == "on"
end

local new

local function module()
    local config = {
        sparse_convert = false, sparse_ratio = 2, sparse_safe = 10, encode_depth = 1000, decode_depth = 1000,
        encode_invalid = "off", decode_invalid = true, keep_buffer = true, precision = 14, number_format = "%.14g",
        least_rounded = 1e14,
    }
    local cjson = { _NAME = "cjson", _VERSION = "2.1.0", null = null, new = new }

    function cjson.encode(...)
        if select("#", ...) ~= 1 then
            bad_argument(1, "encode", "expected 1 argument")
        end
        local parts = support.new_parts()
        local count = append(config, (...), 0, parts, 0, "")
        return concat(parts, "", 1, count)
    end

    function cjson.decode(...)
        local given = select("#", ...)
        if given ~= 1 then
            bad_argument(1, "decode", "expected 1 argument")
        end
        local text = string_of(1, "decode", (...), given)
        if #text >= 2 and (byte(text, 1) == 0 or byte(text, 2) == 0) then
            fail("JSON parser does not support UTF-16 or UTF-32")
        end
        return decode(config, text)
    end

    function cjson.encode_sparse_array(...)
        local convert, ratio, safe = arguments("encode_sparse_array", 3, ...)
        return flag_option(config, "sparse_convert", "encode_sparse_array", convert),
            integer_option(config, "sparse_ratio", "encode_sparse_array", 2, ratio, 0, INT_MAX),
            integer_option(config, "sparse_safe", "encode_sparse_array", 3, safe, 0, INT_MAX)
    end

    function cjson.encode_max_depth(...)
        local depth = arguments("encode_max_depth", 1, ...)
        return integer_option(config, "encode_depth", "encode_max_depth", 1, depth, 1, INT_MAX)
    end

    function cjson.decode_max_depth(...)
        local depth = arguments("decode_max_depth", 1, ...)
        return integer_option(config, "decode_depth", "decode_max_depth", 1, depth, 1, INT_MAX)
    end

    function cjson.encode_number_precision(...)
        local digits = arguments("encode_number_precision", 1, ...)
        digits = integer_option(config, "precision", "encode_number_precision", 1, digits, 1, 14)
        config.number_format, config.least_rounded = "%." .. digits .. "g", 10 ^ digits
        return digits
    end

    function cjson.encode_keep_buffer(...)
        return flag_option(config, "keep_buffer", "encode_keep_buffer", (arguments("encode_keep_buffer", 1, ...)))
    end

    function cjson.encode_invalid_numbers(...)
        local value = arguments("encode_invalid_numbers", 1, ...)
        if value ~= nil then
            config.encode_invalid = choice("encode_invalid_numbers", value, { off = true, on = true, null = true })
        end
        return shown(config.encode_invalid)
    end

    function cjson.decode_invalid_numbers(...)
        local value = arguments("decode_invalid_numbers", 1, ...)
        if value ~= nil then
            config.decode_invalid = choice("decode_invalid_numbers", value, { off = true, on = true }) == "on"
        end
        return config.decode_invalid
    end

    return cjson
end

function new()
    return module()
end

return module()
