"""Damages the parts of a valid request, one after the other."""

from __future__ import annotations

import re
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import orjson

from elastickv.dynamodb_api.model.kinds import Kind, ListOf, MapOf, Struct


def nested(opening: str, depth: int, closing: str) -> str:
    return opening * depth + '{"S":"x"}' + closing * depth


ANY = [
    orjson.Fragment(text)
    for text in (
        *("null", "true", "0", "-1", "0.5", "1e308", "-1e308", "18446744073709551615", "9" * 30, '""', '"x"', "[]"),
        *("{}", "[null]", "[[]]", "[{}]", '{"a":null}', '{"S":null}', '{"SS":[null]}', '{"NS":["1",null]}'),
        *('{"BS":[null]}', '{"L":[null]}', '{"M":{"a":null}}', '{"N":"1e999999999999999999999"}', '{"B":""}'),
        *('{"N":"1"}', '{"S":"x","N":null}', '{"S":"x","N":"1"}', '{"L":[]}', r'"\ud800"', r'"\u0000é😀"'),
        *(nested('{"L":[', 109, "]}"), nested('{"M":{"a":', 109, "}}"), nested('{"L":[', 130, "]}")),
        *(nested('{"L":[', 500, "]}"), nested('{"M":{"a":', 500, "}}")),
        nested("[", 1000, "]"),
    )
]
"""What replaces any value."""
WORDS = ("", "9" * 25, "9" * 5000, "-1", "²", "é", "\0", "(" * 1500, "[" * 1500, "NOT " * 900)
"""What replaces any word or sign in a text."""


def damaged_texts(text: str) -> Iterator[str]:
    for word in re.finditer(r"\d+|[a-zA-Z_]+|\S", text):
        yield text[: word.start()]
        yield text[: word.end()] + "²" + text[word.end() :]
        for other in WORDS:
            yield text[: word.start()] + other + text[word.end() :]
    with suppress(ValueError):  # unless it is a NextToken
        for token in damaged(orjson.loads(urlsafe_b64decode(text)), None):
            yield urlsafe_b64encode(orjson.dumps(token)).decode()
    if "|" in text:  # a shard iterator
        yield text.rpartition("|")[0] + "|" + urlsafe_b64encode(b"\xff" * 16).decode()


def damaged(value: Any, kind: Kind | None) -> Iterator[Any]:
    """Yield copies of the value, each with one part that is replaced, added, repeated or missing."""
    kind = getattr(kind, "kind", kind)
    yield from ANY
    if isinstance(value, str):
        yield from damaged_texts(value)
        yield from getattr(kind, "enum", ())
    elif isinstance(value, list):
        yield value * 2
        for at, one in enumerate(value):
            for other in damaged(one, kind.member if isinstance(kind, ListOf) else None):
                yield [*value[:at], other, *value[at + 1 :]]
    elif isinstance(value, dict):
        members = kind.members if isinstance(kind, Struct) else {}
        for name, one in value.items():
            others = {key: value[key] for key in value if key != name}
            yield others
            yield from (others | {key: one} for key in ("", "é\0", "x" * 70_000))
            for other in damaged(one, kind.value if isinstance(kind, MapOf) else members.get(name)):
                yield value | {name: other}
        for name, member in members.items():
            if name not in value:
                yield from (value | {name: other} for other in damaged(None, member))
                yield from (value | {name: other} for other in getattr(member, "enum", ()))
