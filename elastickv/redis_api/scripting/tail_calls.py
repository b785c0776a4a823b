"""Turns tail calls of library functions into normal calls, in compiled Lua 5.1, so that errors name the script's line.

`return redis.call(...)` is a tail call: it removes the stack frame of its caller. For a function in C, as in Redis, the
frame is removed only afterwards. Our library functions are in Lua, so an error in one would not find the line of the
script. The opcode of a tail call is therefore changed, but only where that cannot limit the depth of a recursion:

- The function is a global, a field of one, or a method of a literal. Scripts cannot change these, so it is ours.
- The call ends the script itself, so it happens once, and its function is a field, a method or the result of a call.

The bytecode format is that of ldump.c on 64-bit Linux, for which lupa is built.
"""

from __future__ import annotations

import re
from array import array
from collections.abc import Iterator, Sequence
from struct import Struct
from typing import Final

HEADER: Final = b"\x1bLuaQ\0\x01\x04\x08\x04\x08\0"
_LOADK, _GETGLOBAL, _GETTABLE, _SELF, _JUMP, _CALL, _TAILCALL, _SETLIST = 1, 5, 6, 11, 22, 28, 29, 34
_OPCODE: Final = 0x3F
_NO_DISTANCE: Final = (1 << 17) - 1
"""The operand of a jump to the next instruction."""
_LOWEST_BYTE: Final = re.compile(rb"[\x1d\x5d\x9d\xdd\x22\x62\xa2\xe2]")
"""The lowest byte of TAILCALL and SETLIST: the opcode, and two bits of the register."""
_CHANGEABLE: Final = (b"KEYS\0", b"ARGV\0", b"_G\0")
"""The globals through which a script can reach its own functions."""
# Opcodes that do not write register A: SETGLOBAL SETUPVAL SETTABLE, JMP EQ LT LE TEST, RETURN, SETLIST CLOSE.
_READERS: Final = frozenset((7, 8, 9, 22, 23, 24, 25, 26, 30, 34, 35))
_INT = Struct("<i")
_SIZE = Struct("<Q")
_NIL, _BOOLEAN, _NUMBER, _STRING = 0, 1, 3, 4


def without_tail_calls(dumped: bytes) -> bytes:
    """The same program without tail calls of library functions. ValueError when its format is not the expected one."""
    if not dumped.startswith(HEADER):
        raise ValueError("compiled in another format")
    code = bytearray(dumped)
    end = _function(code, len(HEADER))
    if end != len(code):
        raise ValueError("the compiled program ends elsewhere")
    return bytes(code)


def _integer(code: bytearray, at: int) -> int:
    return int(_INT.unpack_from(code, at)[0])


def _past_string(code: bytearray, at: int) -> int:
    return at + 8 + int(_SIZE.unpack_from(code, at)[0])


def _function(code: bytearray, at: int) -> int:
    """Rewrite the tail calls of the function at `at` and of its nested functions. Returns the position after
    its end."""
    is_script = code[at + 8 : _past_string(code, at)] == b"@user_script\0"  # inner functions have no name
    at = _past_string(code, at) + 4 + 4 + 4
    count = _integer(code, at)
    start, end = at + 4, at + 4 + 4 * count
    at, changeable = _constants(code, end)
    for call in _calls_to_change(code[start:end], changeable, is_script):
        code[start + 4 * call] += _CALL - _TAILCALL
    inner = _integer(code, at)
    at += 4
    for _ in range(inner):
        at = _function(code, at)
    at += 4 + 4 * _integer(code, at)  # line numbers
    variables = _integer(code, at)
    at += 4
    for _ in range(variables):
        at = _past_string(code, at) + 8
    names = _integer(code, at)
    at += 4
    for _ in range(names):
        at = _past_string(code, at)
    return at


def _constants(code: bytearray, at: int) -> tuple[int, set[int]]:
    """Returns the position after the constants, and the numbers of those that are in `_CHANGEABLE`."""
    count = _integer(code, at)
    at += 4
    changeable = set()
    for number in range(count):
        kind = code[at]
        at += 1
        if kind == _BOOLEAN:
            at += 1
        elif kind == _NUMBER:
            at += 8
        elif kind == _STRING:
            if code.startswith(_CHANGEABLE, at + 8):
                changeable.add(number)
            at = _past_string(code, at)
        elif kind != _NIL:
            raise ValueError("an unknown kind of constant")
    return at, changeable


def _calls_to_change(code: bytearray, changeable: set[int], is_script: bool) -> Iterator[int]:
    words = array("I", code)
    for found in _LOWEST_BYTE.finditer(code[::4]):
        at = found.start()
        opcode = words[at] & _OPCODE
        if opcode == _SETLIST and not words[at] >> 14 & 0x1FF:
            words[at + 1] = _JUMP  # this word is an operand, and must not be taken for a call or a write
        elif opcode == _TAILCALL:
            ends_script = is_script and words[_last_write(words, at)] & _OPCODE in (_GETTABLE, _SELF, _CALL)
            if ends_script or _calls_library(words, at, changeable):
                yield at


def _calls_library(words: Sequence[int], call: int, changeable: set[int]) -> bool:
    at = _last_write(words, call)
    if words[at] & _OPCODE in (_GETTABLE, _SELF) and words[at] >> 23 == _register(words[at]):
        at = _last_write(words, at)
    if words[at] & _OPCODE not in (_GETGLOBAL, _LOADK) or words[at] >> 14 in changeable:
        return False
    # In `(f or tostring)(x)`, a jump leads past the global to the call.
    return not (at and words[at - 1] & _OPCODE == _JUMP and 0 < (words[at - 1] >> 14) - _NO_DISTANCE <= call - at)


def _last_write(words: Sequence[int], at: int) -> int:
    """Return the index of the last earlier instruction that writes register A of instruction `at`; `at` if
    none does."""
    register = _register(words[at])
    for before in range(at - 1, -1, -1):
        if words[before] >> 6 & 0xFF == register and words[before] & _OPCODE not in _READERS:
            return before
    return at


def _register(word: int) -> int:
    return word >> 6 & 0xFF
