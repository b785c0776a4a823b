"""Rewrites the commands that Redis and Valkey accept only from a primary, or that only Redis accepts in this form."""

from __future__ import annotations

from typing import Final

from elastickv.redis_api.values.stream.producers import automatic_id

_TRIMMING: Final = (b"MAXLEN", b"MINID")
_WORDS_OF_XADD_OPTIONS: Final = {
    **dict.fromkeys((b"NOMKSTREAM", b"KEEPREF", b"DELREF", b"ACKED"), 1),
    **dict.fromkeys((*_TRIMMING, b"LIMIT", b"IDMPAUTO"), 2),
    b"IDMP": 3,
}
_WORDS_PER_FIELD: Final = {b"HSETEX": 2, b"HPEXPIREAT": 1}
_HARMLESS: Final = ("No such message in stream", "IID already exists")
"""XIDMPRECORD says this if its XADD has trimmed the entry, or if the cluster remembers IDs longer than the source."""


def is_harmless(error: Exception) -> bool:
    return str(error).startswith(_HARMLESS)


def for_clients(words: list[bytes]) -> list[list[bytes]]:
    """Return the commands that have the effect of one command of a replication stream."""
    name = words[0].upper()
    if name in (b"XADD", b"XTRIM"):
        return _stream_command(words)
    if name in _WORDS_PER_FIELD:
        return [_with_fields_last(words, _WORDS_PER_FIELD[name])]
    return [words]


def _with_fields_last(words: list[bytes], words_per_field: int) -> list[bytes]:
    """Redis 8 also takes options after the fields."""
    start = next((at for at in range(2, len(words) - 1) if words[at].upper() == b"FIELDS"), None)
    if start is None:
        return words
    end = start + 2 + words_per_field * int(words[start + 1])
    return [*words[:start], *words[end:], *words[start:end]]


def _stream_command(words: list[bytes]) -> list[list[bytes]]:
    """A primary replaces ~ and * with their results. It leaves LIMIT and IDMP, which clients may only use with them."""
    kept, producer, at = words[:2], [], 2
    while at < len(words) and (size := _WORDS_OF_XADD_OPTIONS.get(option := words[at].upper())):
        size += option in _TRIMMING and words[at + 1] in (b"=", b"~")
        if option.startswith(b"IDMP"):
            producer = words[at + 1 : at + size]
        elif option != b"LIMIT":
            kept += words[at : at + size]
        at += size
    if not producer:
        return [kept + words[at:]]
    if words[at] == b"*":  # a duplicate, which has added nothing
        return [[b"PING"]]
    if len(producer) == 1:
        producer.append(automatic_id(words[at + 1 :]))
    return [kept + words[at:], [b"XIDMPRECORD", words[1], *producer, words[at]]]
