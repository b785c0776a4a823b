"""Parses RESP requests: converts chunks of input to commands, each a list of words. This module does no I/O.

There are three parsers for the same format:

- `parse_single` handles a chunk that is exactly one command of two or three short words, as clients without pipelining
  send it. It takes 0.35 µs, half of the time of the fast path.
- The *fast path* (`_fast`) splits a chunk at every CRLF. It accepts a command only if each length header matches the
  piece after it, so values that contain CRLF are safe. It handles nearly all other traffic, in 0.2 to 0.4 µs per
  command.
- The *exact path* (`Parser._exact`) handles all other input: incomplete commands, inline commands, long values, values
  with CRLF, and malformed input. It keeps its state between chunks, and copies the chunks of a long value only once, so
  the time is linear, however the input is divided.

Rules, limits and error texts are those of Valkey 9.1, which also refuses other bytes in place of a CRLF. The parser
allocates no memory for announced lengths: `*1000000` costs nothing before the words arrive.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import Final

from elastickv.process.buffers import Builder
from elastickv.redis_api.codecs.arguments import string_to_integer
from elastickv.thresholds import THRESHOLDS

INLINE_MAX_BYTES: Final = 64 * 1024
INT_MAX: Final = (1 << 31) - 1
MAX_WORDS: Final = 1 << 22
"""The limit for a client's command or transaction. Its permissions are checked, and it is forwarded, in one step."""
UNAUTHENTICATED_WORDS: Final = 10
UNAUTHENTICATED_BULK: Final = 16384
UNAUTHENTICATED_COMMANDS: Final = 256
"""The number of commands that are parsed at once before authentication, because the connection may be closed soon."""
_MAY_AUTHENTICATE: Final = frozenset({b"auth", b"hello"})

_INVALID_CRLF: Final = b"invalid CRLF in request"

_HEADERS: Final = tuple(b"$%d" % length for length in range(2048))
_COUNTS: Final = {b"*%d" % count: count for count in range(1, 1025)}
_USUAL_WORD_BYTES: Final = 128
"""Limits how much of the input after a command is copied in vain."""
_FAST_ATTEMPTS: Final = 2
"""How often the fast path is tried per chunk: again after a command that began in the previous chunk."""

Words = list[bytes]

REFUSED: Final = "(refused)".encode("ascii")  # mypyc would copy a literal into the modules that use it
"""`[REFUSED, error]` takes the place of a command that is too large. Compare it by identity."""


class Parser:
    """Converts chunks of input to commands. After `error` is set, all input is ignored."""

    __slots__ = (
        "_argv",
        "_at",
        "_builder",
        "_bulk",
        "_chunks",
        "_discarding",
        "_received_bytes",
        "_refusal",
        "_size",
        "_usual_bytes",
        "error",
        "limited",
        "max_bulk_bytes",
        "missing",
        "rest",
        "waiting",
    )

    def __init__(
        self,
        max_bulk_bytes: int = 512 << 20,
        usual_bytes: int = INT_MAX,
        refusal: Callable[[Words, int, int], bytes] | None = None,
    ) -> None:
        """When a word makes a command larger than `usual_bytes`, or is larger itself, `refusal` gets the words before
        it, its length and the size of them all. If it returns an error, the rest of the command is discarded."""
        self.max_bulk_bytes = max_bulk_bytes
        self._usual_bytes = usual_bytes
        self._refusal = refusal
        self._size = 0
        """The announced bytes of the current command."""
        self._discarding = False
        """The current command was refused."""
        self.limited = False
        """The client has not authenticated yet, so its commands must be small."""
        self.waiting = False
        """The last command may authenticate the client. When it has been executed, call `resume` to continue."""
        self.error: bytes | None = None
        """The error reply without `-ERR `, which is sent before the connection is closed; b"" after it was sent."""
        self.rest = b""
        """Input that is not parsed yet: an incomplete line, or everything after a command that may authenticate."""
        self._at = 0
        """While `waiting`: how much of `rest` is parsed."""
        self._argv: Words = []
        self.missing = 0
        """The number of words that are missing in the current command."""
        self._bulk = -1
        """The length of the word that is being read; -1 between words."""
        self._chunks: list[bytes] = []
        self._received_bytes = 0
        """How many bytes of this word have arrived. They are in `_builder` and `_chunks`, unless they are discarded."""
        self._builder: Builder | None = None

    @property
    def idle(self) -> bool:
        """Whether all input so far was complete commands."""
        return not (self.rest or self.missing)

    @property
    def words(self) -> int:
        """How many words of an incomplete command have arrived."""
        return len(self._argv)

    @property
    def discards(self) -> bool:
        """Whether the incomplete command takes no memory, because it was refused."""
        return self._discarding and self.missing > 0

    def clear(self) -> None:
        """Free the memory of an incomplete command."""
        self.rest = b""
        self._argv = []
        self._chunks = []
        self._builder = None

    def parse_single(self, data: bytes) -> Words | None:
        """Parse a chunk that is exactly one command of two or three short words. For other chunks, None: use `feed`."""
        if self.rest or self.missing or self.limited or self.error is not None:
            return None
        if len(data) < 3 or data[1] > _THREE or data[2] != _CR:
            return None  # it has more words, and `feed` splits it
        pieces = data.split(b"\r\n", 8)
        count = len(pieces)
        try:
            if count == 6:
                head, first_head, first, second_head, second, tail = pieces
                if (
                    head == b"*2"
                    and _HEADERS[len(first)] == first_head
                    and _HEADERS[len(second)] == second_head
                    and not tail
                ):
                    return [first, second]
            elif count == 8:
                head, first_head, first, second_head, second, third_head, third, tail = pieces
                if (
                    head == b"*3"
                    and _HEADERS[len(first)] == first_head
                    and _HEADERS[len(second)] == second_head
                    and _HEADERS[len(third)] == third_head
                    and not tail
                ):
                    return [first, second, third]
        except IndexError:
            pass  # the word is longer than those in _HEADERS
        return None

    def feed(self, data: bytes) -> list[Words]:
        """Parse a chunk and return its commands. While `limited`, stop after a command that may authenticate."""
        commands: list[Words] = []
        if self.error is not None:
            return commands
        if self.waiting:
            self.rest = self.rest[self._at :] + data
            self._at = 0
            return commands
        if self._bulk >= 0:
            beyond = self._continue_word(data)
            if beyond < 0:
                return commands
            if self._discarding:
                self.missing -= 1
                self._bulk = -1
                self._read(data, len(data) - beyond, commands)
                return commands
            data = self._finish_word(beyond)
            if not self.missing:
                commands.append(self._argv)
                self._argv = []
                if self.limited and self._waits_after(commands):
                    self.rest = data
                    return commands
        elif self.rest:
            data = self.rest + data
            self.rest = b""
        self._read(data, 0, commands)
        return commands

    def resume(self) -> list[Words]:
        """Parse the commands after one that may have authenticated the client."""
        commands: list[Words] = []
        data, position = self.rest, self._at
        self.waiting = False
        self.rest = b""
        self._at = 0
        self._read(data, position, commands)
        return commands

    def _read(self, data: bytes, position: int, commands: list[Words]) -> None:
        end = len(data)
        fast_attempts = 0 if self.limited or end > THRESHOLDS.split_input_bytes else _FAST_ATTEMPTS
        while position < end:
            if fast_attempts and not self.missing and data[position] == _STAR:
                fast_attempts -= 1
                position = _fast(data, position, commands)
                if position == end:
                    break
            position = self._exact(data, position, commands)
            if self.limited and commands and self._waits_after(commands):
                if position < end:
                    self.rest = data
                    self._at = position
                break

    def _waits_after(self, commands: list[Words]) -> bool:
        """Whether these commands must be executed before more input is parsed."""
        self.waiting = commands[-1][0].lower() in _MAY_AUTHENTICATE or len(commands) >= UNAUTHENTICATED_COMMANDS
        return self.waiting

    def _continue_word(self, data: bytes) -> int:
        """Take a chunk of an incomplete word. Returns the number of bytes after its CRLF; negative if there is none."""
        left = self._bulk - self._received_bytes
        if left < len(data):
            ending = b"\r" + data[:1] if left < 0 else data[left : left + 2]
            if not b"\r\n".startswith(ending):
                return self._fail(_INVALID_CRLF, -1)
        self._received_bytes += len(data)
        if data and not self._discarding:
            self._chunks.append(data)
            if THRESHOLDS.joined_word_bytes < self._received_bytes <= self._bulk:
                self._copy_chunks()
        return self._received_bytes - self._bulk - 2

    def _copy_chunks(self) -> Builder:
        builder = self._builder
        if builder is None:
            builder = self._builder = Builder(self._bulk)
        for chunk in self._chunks:
            builder.add(chunk)
        self._chunks.clear()
        return builder

    def _finish_word(self, beyond: int) -> bytes:
        """A word that came in several chunks is complete: join them without the CRLF, and return the input after it."""
        chunks = self._chunks
        last = chunks.pop()
        keep = len(last) - beyond - 2
        if keep >= 0:
            chunks.append(last[:keep])
        else:
            chunks[-1] = chunks[-1][:keep]  # the last chunk began between CR and LF
        self._argv.append(b"".join(chunks) if self._builder is None else self._copy_chunks().finish())
        self._builder = None
        self.missing -= 1
        self._bulk = -1
        self._chunks = []
        self._received_bytes = 0
        return last[len(last) - beyond :] if beyond else b""

    def _exact(self, data: bytes, position: int, commands: list[Words]) -> int:  # noqa: C901
        """Parse one command. Returns the position after it, or the end of `data` when it is incomplete."""
        end = len(data)
        if not self.missing:
            if data[position] != _STAR:
                return self._inline(data, position, commands)
            line_end = self._line_end(data, position, b"too big mbulk count string")
            if line_end < 0:
                return end
            if data[line_end + 1] != _LF:
                return self._fail(_INVALID_CRLF, end)
            count = string_to_integer(data[position + 1 : line_end])
            if count is None or count > INT_MAX:
                return self._fail(b"invalid multibulk length", end)
            if count > UNAUTHENTICATED_WORDS and self.limited:
                return self._fail(b"unauthenticated multibulk length", end)
            position = line_end + 2
            if count <= 0:
                return position
            self.missing = count
            self._size = 0
            self._discarding = count > MAX_WORDS and self._refusal is not None
            if self._discarding:
                commands.append([REFUSED, b"ERR the command has too many arguments; the limit is %d" % MAX_WORDS])
        if self.missing >= THRESHOLDS.many_words and not self._discarding:
            position = self._short_words(data, position)
        argv = self._argv
        while self.missing:
            if position >= end:
                return end
            line_end = self._line_end(data, position, b"too big bulk count string")
            if line_end < 0:
                return end
            if data[position] != _DOLLAR:
                return self._fail(b"expected '$', got '%c'" % data[position], end)
            if data[line_end + 1] != _LF:
                return self._fail(_INVALID_CRLF, end)
            length = string_to_integer(data[position + 1 : line_end])
            if length is None or length < 0 or length > self.max_bulk_bytes:
                return self._fail(b"invalid bulk length", end)
            if length > UNAUTHENTICATED_BULK and self.limited:
                return self._fail(b"unauthenticated bulk length", end)
            self._size += length
            if self._size > self._usual_bytes:
                self._check_size(length, commands)
            position = line_end + 2
            after = position + length
            if after + 2 > end:
                if after < end and data[after] != _CR:
                    return self._fail(_INVALID_CRLF, end)
                self._bulk = length
                self._received_bytes = end - position
                if position < end and not self._discarding:
                    self._chunks.append(data[position:])
                return end
            if data[after] != _CR or data[after + 1] != _LF:
                return self._fail(_INVALID_CRLF, end)
            if not self._discarding:
                argv.append(data[position:after])
            position = after + 2
            self.missing -= 1
        if not self._discarding:
            commands.append(argv)
            self._argv = []
        return position

    def _short_words(self, data: bytes, position: int) -> int:
        """Take the next words of the current command as `_fast` does. Returns the position after the last word
        taken."""
        pieces = data[position : position + self.missing * _USUAL_WORD_BYTES].split(b"\r\n", 2 * self.missing)
        argv, size = self._argv, self._size
        for at in range(0, len(pieces) - 2, 2):
            header, word = pieces[at], pieces[at + 1]
            length = len(word)
            if length >= len(_HEADERS) or _HEADERS[length] != header:
                break
            if size + length > self._usual_bytes or length > self.max_bulk_bytes:
                break
            argv.append(word)
            size += length
            position += len(header) + length + 4
            self.missing -= 1
        self._size = size
        return position

    def _check_size(self, length: int, commands: list[Words]) -> None:
        """The current command is unusually large with its next word. Replace it with an error if it is too large."""
        if self._discarding or self.limited or self._refusal is None:
            return
        if length > self._usual_bytes or self._size - length <= self._usual_bytes:
            error = self._refusal(self._argv, length, self._size)
            if error:
                commands.append([REFUSED, error])
                self._argv.clear()
                self._discarding = True

    def _line_end(self, data: bytes, position: int, too_big: bytes) -> int:
        """Find the CR of a header line. -1 when the line is incomplete, or too long, which sets `error`."""
        found = data.find(b"\r", position)
        if found < 0:
            if len(data) - position > INLINE_MAX_BYTES:
                self._fail(too_big, 0)
            else:
                self.rest = data[position:]
            return -1
        if found + 2 > len(data):
            self.rest = data[position:]
            return -1
        return found

    def _inline(self, data: bytes, position: int, commands: list[Words]) -> int:
        newline = data.find(b"\n", position)
        if newline < 0:
            if len(data) - position > INLINE_MAX_BYTES:
                return self._fail(b"too big inline request", len(data))
            self.rest = data[position:]
            return len(data)
        line_end = newline - 1 if newline > position and data[newline - 1] == _CR else newline
        words = split_words(data[position:line_end])
        if words is None:
            return self._fail(b"unbalanced quotes in request", len(data))
        if words:
            commands.append(words)
            return newline + 1
        blank_lines = _blank_lines(data, newline)
        return newline + 1 if blank_lines is None else blank_lines.end()

    def _fail(self, error: bytes, position: int) -> int:
        self.error = b"Protocol error: " + error
        self.clear()
        self.missing = 0
        return position


def _fast(data: bytes, position: int, commands: list[Words]) -> int:
    """Append complete simple commands to `commands`. Returns the position after the last of them."""
    pieces = data.split(b"\r\n") if not position else data[position:].split(b"\r\n")
    last = len(pieces) - 1  # what follows the last CRLF: b"" unless the chunk was cut inside a line
    headers = _HEADERS
    at = 0
    try:
        while at < last:
            count = pieces[at]
            if count == b"*2":
                after = at + 5
                if after > last:
                    break
                first = pieces[at + 2]
                second = pieces[at + 4]
                if headers[len(first)] != pieces[at + 1] or headers[len(second)] != pieces[at + 3]:
                    break
                commands.append([first, second])
                at = after
            elif count == b"*3":
                after = at + 7
                if after > last:
                    break
                first = pieces[at + 2]
                second = pieces[at + 4]
                third = pieces[at + 6]
                if (
                    headers[len(first)] != pieces[at + 1]
                    or headers[len(second)] != pieces[at + 3]
                    or headers[len(third)] != pieces[at + 5]
                ):
                    break
                commands.append([first, second, third])
                at = after
            else:
                after = at + 1 + 2 * _COUNTS[count]
                if after > last:
                    break
                words = pieces[at + 2 : after : 2]
                if [headers[len(word)] for word in words] != pieces[at + 1 : after : 2]:
                    break
                commands.append(words)
                at = after
    except (IndexError, KeyError):
        pass  # a long word, or a line that is not a plain count: the exact path handles it
    if at == last and not pieces[last]:
        return len(data)
    return position + sum(map(len, pieces[:at])) + 2 * at


_STAR: Final = ord("*")
_DOLLAR: Final = ord("$")
_CR: Final = ord("\r")
_LF: Final = ord("\n")
_THREE: Final = ord("3")

_blank_lines: Final = re.compile(rb"\s*\n").match
# `)?+` is wrong in Python 3.11.2 (tests/test_regular_expressions.py).
_next_word: Final = re.compile(
    rb"""\s*+ ([^\s"']*+) (?: "((?:[^"\\]|\\.)*+)" | '((?:[^'\\]|\\'|\\)*+)' )? (?=\s|\Z)""", re.VERBOSE | re.DOTALL
).match
_escape: Final = re.compile(rb"\\(?:x([0-9a-fA-F]{2})|(.))", re.DOTALL)
_ESCAPES: Final = {b"n": b"\n", b"r": b"\r", b"t": b"\t", b"b": b"\b", b"a": b"\a"}


def split_words(line: bytes) -> Words | None:
    """Split an inline command as sdssplitargs does; None for quotes that are not closed or not followed by a blank.

    A NUL byte ends the line, as in C.
    """
    line = line.partition(b"\0")[0].rstrip()
    if not (b'"' in line or b"'" in line):
        return line.split()
    words: Words = []
    at = 0
    while at < len(line):
        found = _next_word(line, at)
        if found is None:
            return None
        start, double, single = found.groups(b"")
        words.append(start + _escape.sub(_unescaped, double) + single.replace(b"\\'", b"'"))
        at = found.end()
    return words


def _unescaped(found: re.Match[bytes]) -> bytes:
    return bytes.fromhex(found[1].decode()) if found[1] else _ESCAPES.get(found[2], found[2])


def encode_command(argv: Words) -> bytes:
    """Encode a command as clients send it."""
    if len(argv) > THRESHOLDS.many_arguments:
        return _encode_words(b"*%d\r\n" % len(argv), argv)
    parts = [b"*%d\r\n" % len(argv)]
    for word in argv:
        if len(word) <= THRESHOLDS.joined_word_bytes:
            parts.append(b"$%d\r\n%b\r\n" % (len(word), word))
        else:
            parts += [b"$%d\r\n" % len(word), word, b"\r\n"]  # so that it is copied only once
    return b"".join(parts)


def encode_in_steps(argv: Words) -> Iterator[bytes]:
    """Yield the parts of `encode_command(argv)`, so that the caller can pause in between."""
    step = THRESHOLDS.step_command_words
    for start in range(0, len(argv), step):
        yield _encode_words(b"" if start else b"*%d\r\n" % len(argv), argv[start : start + step])


def _encode_words(head: bytes, words: Words) -> bytes:
    """Encode words as bulk strings after `head`. This avoids a loop in Python, because there are many words."""
    sizes_and_words: list[object] = [0] * (2 * len(words))
    sizes_and_words[::2], sizes_and_words[1::2] = map(len, words), words
    return (head + b"$%d\r\n%b\r\n" * len(words)) % tuple(sizes_and_words)
