"""Reads the arguments of the search commands from left to right. Each error names the option that it concerns."""

from __future__ import annotations

from collections.abc import Collection

from elastickv.redis_api.codecs.arguments import INT64_MAX, string_to_float, string_to_integer
from elastickv.redis_api.codecs.errors import RedisError


def shown(text: bytes) -> bytes:
    """Quote and shorten a client's text for an error message."""
    return b"'%b'" % (text if len(text) <= 100 else text[:100].decode(errors="ignore").encode() + b"...")


def not_supported(what: bytes, advice: bytes = b"") -> RedisError:
    return RedisError(b"ERR %b is not supported%b" % (what, advice and b"; " + advice))


def whole_number(word: bytes, option: bytes, least: int = 0, most: int = INT64_MAX) -> int:
    number = string_to_integer(word)
    if number is None or not least <= number <= most:
        allowed = b"of at least %d" % least if most == INT64_MAX else b"from %d to %d" % (least, most)
        raise RedisError(b"ERR %b needs a whole number %b, not %b" % (option, allowed, shown(word)))
    return number


def real_number(word: bytes, option: bytes, least: float, most: float) -> float:
    number = string_to_float(word)
    if number is None or not least <= number <= most:
        raise RedisError(b"ERR %b needs a number from %g to %g, not %b" % (option, least, most, shown(word)))
    return number


class Arguments:
    def __init__(self, words: list[bytes], at: int = 0) -> None:
        self.words = words
        self.at = at

    def __bool__(self) -> bool:
        return self.at < len(self.words)

    def peek(self) -> bytes:
        """The next word in upper case; empty at the end."""
        return self.words[self.at][:64].upper() if self else b""

    def keyword(self) -> bytes:
        """Like `peek`, but consumes the word."""
        word = self.peek()
        self.at += 1
        return word

    def accept(self, keyword: bytes) -> bool:
        """Consume the next word if it is this keyword."""
        found = self.peek() == keyword
        self.at += found
        return found

    def value(self, option: bytes) -> bytes:
        if not self:
            raise RedisError(b"ERR %b lacks an argument" % option)
        self.at += 1
        return self.words[self.at - 1]

    def integer(self, option: bytes, least: int = 0, most: int = INT64_MAX) -> int:
        return whole_number(self.value(option), option, least, most)

    def real(self, option: bytes, least: float, most: float) -> float:
        return real_number(self.value(option), option, least, most)

    def choice(self, option: bytes, choices: Collection[bytes]) -> bytes:
        word = self.value(option)
        if word.upper() not in choices:
            raise RedisError(b"ERR %b must be one of %b, not %b" % (option, b", ".join(choices), shown(word)))
        return word.upper()

    def counted(self, option: bytes, most: int = INT64_MAX) -> list[bytes]:
        """Read a count and return that many words, as in `PREFIX 2 a b`."""
        if self and not self.words[self.at].isdigit():
            raise RedisError(
                b"ERR %b must be followed by the number of its arguments, not by %b"
                % (option, shown(self.words[self.at]))
            )
        count = self.integer(option, 0, most)
        words = self.words[self.at : self.at + count]
        if len(words) < count:
            raise RedisError(b"ERR %b announces %d arguments, but only %d follow" % (option, count, len(words)))
        self.at += count
        return words

    def unknown(self, where: bytes) -> RedisError:
        """Return the error that calls the last consumed word unknown."""
        return RedisError(b"ERR Unknown argument %b %b" % (shown(self.words[self.at - 1]), where))
