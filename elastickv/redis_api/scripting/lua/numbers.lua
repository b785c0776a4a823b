-- Converts numbers to bytes and back, for `struct` and `cmsgpack`. Integers are in two's complement.
local support, pack_float, unpack_float = ...
local ldexp, room = math.ldexp, support.room
local byte, char, rep, reverse, sub = string.byte, string.char, string.rep, string.reverse, string.sub

local WORD = 2 ^ 32

-- The four lowest bytes, the least significant first. Dividing by a power of two is exact, and so is the remainder.
local function four(value)
    local a = value % 256
    value = (value - a) / 256
    local b = value % 256
    value = (value - b) / 256
    local c = value % 256
    return a, b, c, (value - c) / 256 % 256
end

local numbers = {}

-- The `size` lowest bytes of an integer. As in C, all bytes beyond the eighth are zero.
function numbers.integer_bytes(value, size, big)
    if size == 1 then
        return char(value % 256)
    end
    local a, b, c, d = four(value)
    if size == 2 then
        return big and char(b, a) or char(a, b)
    elseif size == 4 then
        return big and char(d, c, b, a) or char(a, b, c, d)
    end
    local e, f, g, h = four((value - value % WORD) / WORD)
    if size == 8 then
        return big and char(h, g, f, e, d, c, b, a) or char(a, b, c, d, e, f, g, h)
    end
    local little = sub(char(a, b, c, d, e, f, g, h) .. rep("\0", size - 8), 1, size)
    return big and reverse(little) or little
end

-- The integer in the `size` bytes at `at`, which must exist. As in C, only the eight lowest bytes are used.
function numbers.integer_value(data, at, size, big, signed)
    local a, b, c, d, e, f, g, h
    if size == 1 then
        a = byte(data, at)
        return signed and a >= 128 and a - 256 or a
    elseif size == 2 or size == 4 then
        a, b, c, d = byte(data, at, at + size - 1)
        if size == 2 then
            a, b = big and a * 256 + b or b * 256 + a, 65536
        else
            a, b = big and ((a * 256 + b) * 256 + c) * 256 + d or ((d * 256 + c) * 256 + b) * 256 + a, WORD
        end
        return signed and 2 * a >= b and a - b or a
    elseif size ~= 8 then
        local little = sub(data, at, at + size - 1)
        little = big and reverse(little) or little
        local negative = signed and size > 0 and byte(little, -1) >= 128
        data, at, big = little .. rep(negative and "\255" or "\0", 8), 1, false
    end
    if big then
        h, g, f, e, d, c, b, a = byte(data, at, at + 7)
    else
        a, b, c, d, e, f, g, h = byte(data, at, at + 7)
    end
    if signed and h >= 128 then
        h = h - 256
    end
    -- Only the last addition may round.
    return (((h * 256 + g) * 256 + f) * 256 + e) * WORD + (((d * 256 + c) * 256 + b) * 256 + a)
end

-- A float (size 4) or a double (size 8). Size 0 selects a float if that is exact.
function numbers.float_bytes(value, size, big)
    if value == 0 and 1 / value < 0 then
        -- The host would get the integer 0, which has no sign.
        return big and "\128" .. rep("\0", size - 1) or rep("\0", size - 1) .. "\128"
    end
    room()
    return pack_float(value, size, big)
end

function numbers.float_value(data, at, size, big)
    local a, b, c, d, e, f, g, h = byte(data, at, at + size - 1)
    local top, fraction, bits, most
    if size == 4 then
        if not big then
            a, b, c, d = d, c, b, a
        end
        top, fraction, bits, most = a * 2 + (b - b % 128) / 128, (b % 128 * 256 + c) * 256 + d, 23, 255
    else
        if not big then
            a, b, c, d, e, f, g, h = h, g, f, e, d, c, b, a
        end
        top, bits, most = a * 16 + (b - b % 16) / 16, 52, 2047
        fraction = (((((b % 16 * 256 + c) * 256 + d) * 256 + e) * 256 + f) * 256 + g) * 256 + h
    end
    local exponent = a < 128 and top or top - most - 1
    if exponent == most then
        return unpack_float(sub(data, at, at + size - 1), big) -- Lua cannot build the bits of a NaN
    elseif exponent == 0 then
        exponent = 1
    else
        fraction = fraction + (size == 4 and 2 ^ 23 or 2 ^ 52)
    end
    local value = ldexp(fraction, exponent - (most - 1) / 2 - bits)
    return a < 128 and value or -value
end

return numbers
