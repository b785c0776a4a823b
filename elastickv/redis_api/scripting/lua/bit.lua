-- The `bit` library: 32-bit operations with signed results, as in LuaJIT and BitOp.
local support = ...
local number, bad_argument = support.number, support.bad_argument
local select, type, floor, format, upper = select, type, math.floor, string.format, string.upper

local WORD, HALF = 2 ^ 32, 2 ^ 31
local ROUNDING = 6755399441055744 -- 2^52 + 2^51: adding it rounds to an integer, half to even

-- and_of[a * 256 + b] is a AND b of two bytes. The table is built when it is first needed. It has three times the size of
-- the rest of the sandbox, and Lua lets garbage grow to the size of its data, which pushes more out of the CPU's caches.
local and_of

local function table_of_ands()
    local nibble, built = {}, {}
    for a = 0, 15 do
        for b = 0, 15 do
            local result, place, x, y = 0, 1, a, b
            for _ = 1, 4 do
                if x % 2 == 1 and y % 2 == 1 then
                    result = result + place
                end
                x, y, place = floor(x / 2), floor(y / 2), place * 2
            end
            nibble[a * 16 + b] = result
        end
    end
    for a = 0, 255 do
        local high, low = floor(a / 16), a % 16
        for b = 0, 255 do
            built[a * 256 + b] = nibble[high * 16 + floor(b / 16)] * 16 + nibble[low * 16 + b % 16]
        end
    end
    return built
end

-- 0 <= result < 2^32
local function word(position, name, value, given)
    if type(value) ~= "number" then
        value = number(position, name, value, given)
    end
    value = (value + ROUNDING - ROUNDING) % WORD
    return value == value and value or 0
end

local function signed(value)
    if value >= HALF then
        return value - WORD
    end
    return value
end

-- OR is a + b - (a AND b), and XOR is a + b - 2 * (a AND b). Calls of functions would take most of the time.
local function folding(name, sums, ands)
    return function(...)
        local given = select("#", ...)
        local first, second, third = ...
        and_of = and_of or table_of_ands()
        local result = type(first) == "number" and (first + ROUNDING - ROUNDING) % WORD
        if not (result and result == result) then
            result = word(1, name, first, given)
        end
        for position = 2, given do
            local value = position == 2 and second or position == 3 and third or select(position, ...)
            local a, b = result, type(value) == "number" and (value + ROUNDING - ROUNDING) % WORD
            if not (b and b == b) then
                b = word(position, name, value, given)
            end
            result = sums * (a + b)
            local weight = ands
            while a >= 256 and b >= 256 do
                local low_a, low_b = a % 256, b % 256
                result = result + weight * and_of[low_a * 256 + low_b]
                a, b, weight = (a - low_a) / 256, (b - low_b) / 256, weight * 256
            end
            result = result + weight * and_of[a < 256 and a * 256 + b % 256 or a % 256 * 256 + b]
        end
        return result < HALF and result or result - WORD
    end
end

local POWERS = {}
for by = 0, 31 do
    POWERS[by] = 2 ^ by
end

-- `shift` gets a word and a power of two. Scaling by the latter is exact, so remainders are exact, too.
local function shifting(name, shift)
    return function(...)
        local value, by = ...
        local power = POWERS[by]
        value = type(value) == "number" and (value + ROUNDING - ROUNDING) % WORD
        if not (power and value and value == value) then
            local given = select("#", ...)
            value = word(1, name, (...), given)
            power = POWERS[word(2, name, by, given) % 32]
        end
        value = shift(value, power)
        return value < HALF and value or value - WORD
    end
end

local bit = {}

function bit.tobit(...)
    return signed(word(1, "tobit", (...), select("#", ...)))
end

function bit.bnot(...)
    return signed(WORD - 1 - word(1, "bnot", (...), select("#", ...)))
end

bit.band = folding("band", 0, 1)
bit.bor = folding("bor", 1, -1)
bit.bxor = folding("bxor", 1, -2)

bit.lshift = shifting("lshift", function(value, power)
    return value * power % WORD
end)
bit.rshift = shifting("rshift", function(value, power)
    return (value - value % power) / power
end)
bit.arshift = shifting("arshift", function(value, power)
    return (signed(value) - value % power) / power % WORD
end)
bit.rol = shifting("rol", function(value, power)
    local low = value * power % WORD
    return low + (value * power - low) / WORD
end)
bit.ror = shifting("ror", function(value, power)
    local low = value % power
    return (value - low) / power + low * WORD / power
end)

function bit.bswap(...)
    local value = word(1, "bswap", (...), select("#", ...))
    local result = 0
    for _ = 1, 4 do
        local low = value % 256
        result = result * 256 + low
        value = (value - low) / 256
    end
    return signed(result)
end

function bit.tohex(...)
    local given = select("#", ...)
    local value, digits = ...
    value = word(1, "tohex", value, given)
    digits = given < 2 and 8 or signed(word(2, "tohex", digits, given))
    local capital = digits < 0
    if capital then
        digits = -digits
    end
    if digits > 8 then
        digits = 8
    end
    local text = digits == 0 and "" or format("%08x", value):sub(-digits)
    return capital and upper(text) or text
end

return bit
