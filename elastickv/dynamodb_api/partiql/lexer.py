"""Splits the text of a statement into tokens.

The keywords are those in the grammar of PartiQL's reference parser, which DynamoDB uses. An attribute or table with
such a name must be in double quotes. The parser also has a list with all keywords of SQL-92, but DynamoDB accepts at
least one of these (ONLY) as a name, so they are not reserved here.
"""

from __future__ import annotations

import re
from enum import Enum, auto
from functools import lru_cache
from typing import Final, NamedTuple

from elastickv.dynamodb_api.model.errors import ValidationException

_KEYWORDS: Final = """
    and as asc at between by case cast create cross delete desc distinct drop else escape except exec exists false from
    full group having in inner insert intersect into is join left let like limit missing not null on or order outer
    pivot remove returning right select set then true union unpivot update value values when where
"""
_OTHER_TYPES: Final = """
    ANY BAG BIGINT CHAR CHARACTER CLOB DATE DEC DECIMAL DOUBLE FLOAT INT INT2 INT4 INT8 INTEGER INTEGER2
    INTEGER4 INTEGER8 REAL SEXP SMALLINT SYMBOL TIME TIMESTAMP VARCHAR
"""

KEYWORDS: Final = frozenset(_KEYWORDS.split())

OPERATORS: Final = frozenset(("and", "or", "not", "is", "in", "like", "between", "union", "except", "intersect"))
"""The keywords that are operators."""

TYPES: Final = {
    "NULL": "NULL",
    "BOOL": "BOOL",
    "BOOLEAN": "BOOL",
    "STRING": "S",
    "NUMERIC": "N",
    "BLOB": "B",
    "LIST": "L",
    "STRUCT": "M",
    "TUPLE": "M",
}
"""The types after IS, and the corresponding types of DynamoDB."""

OTHER_TYPES: Final = frozenset(_OTHER_TYPES.split())
"""The types of PartiQL that DynamoDB does not have."""


class Kind(Enum):
    WORD = auto()
    """A function or attribute name without quotes."""
    KEYWORD = auto()
    """A reserved word. It can only be a name in double quotes."""
    QUOTED = auto()
    """A name in double quotes."""
    TEXT = auto()
    """A string in single quotes."""
    NUMBER = auto()
    SIGN = auto()
    """An operator, bracket, comma, point, or the ? of a parameter."""
    END = auto()


class Token(NamedTuple):
    kind: Kind
    text: str
    """The text, without quotes."""
    start: int
    end: int
    """The position in the statement, including quotes."""
    word: str = ""
    """A word without quotes in upper case, to compare it with keywords."""

    def is_sign(self, sign: str) -> bool:
        return self.kind is Kind.SIGN and self.text == sign


_TOKEN: Final = re.compile(
    # This group is atomic, so that the match does not backtrack into comments.
    r"(?>\s*(?:(?:--[^\n]*|/\*.*?\*/)\s*)*)(?:"
    r"(?P<WORD>[A-Za-z_$][A-Za-z0-9_$]*)"
    r'|"(?P<QUOTED>(?:[^"]|"")*)"'
    r"|'(?P<TEXT>(?:[^']|'')*)'"
    r"|(?P<NUMBER>(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]+)?)"
    r"|(?P<SIGN><<|>>|<>|!=|<=|>=|(?!/\*)[=<>()\[\]{}.,:?*/%+;-])"
    r"|(?P<END>$)"
    r")",
    re.DOTALL,
)
_KINDS: Final = {kind.name: kind for kind in Kind}
_MAX_CACHED_LENGTH: Final = 512
"""The tokens of shorter statements are cached. The cache has at most about 30 MB."""
_INT32: Final = 1 << 31


def not_well_formed(detail: str) -> ValidationException:
    return ValidationException(f"Statement wasn't well formed, can't be processed: {detail}")


def tokens_of(text: str) -> tuple[Token, ...]:
    """Return all tokens and END. Raises ValidationException for an invalid character, a comment or quote without an
    end, or a number whose exponent has more than 32 bits."""
    return _cached_read(text) if len(text) <= _MAX_CACHED_LENGTH else _read(text)


@lru_cache(maxsize=256)
def _cached_read(text: str) -> tuple[Token, ...]:
    """`_read` with a cache, because clients often repeat statements with other parameters."""
    return _read(text)


def _read(text: str) -> tuple[Token, ...]:
    tokens: list[Token] = []
    at = 0
    while True:
        match = _TOKEN.match(text, at)
        if match is None:
            raise not_well_formed("")
        name = match.lastgroup
        assert name is not None
        kind = _KINDS[name]
        found = match[name]
        start, at = match.span(name)
        if kind is Kind.WORD:
            kind = Kind.KEYWORD if found.lower() in KEYWORDS else kind
            tokens.append(Token(kind, found, start, at, found.upper()))
            continue
        if kind is Kind.NUMBER:
            if not found.isdigit():
                _check_scale(found)
        elif kind in (Kind.QUOTED, Kind.TEXT):
            start, at = start - 1, at + 1
            quote = text[start]
            found = found.replace(quote * 2, quote)
        tokens.append(Token(kind, found, start, at))
        if kind is Kind.END:
            return tuple(tokens)


def _check_scale(number: str) -> None:
    """Check that the exponent and the scale (digits after the point minus the exponent) fit into Java's BigDecimal."""
    mantissa, _, exponent = number.lower().partition("e")
    if not exponent:
        return
    if len(exponent.lstrip("+-").lstrip("0")) > 10:
        raise not_well_formed("")
    power = int(exponent)
    scale = len(mantissa.partition(".")[2]) - power
    if not -_INT32 <= power < _INT32 or not -_INT32 <= scale < _INT32:
        raise not_well_formed("")
