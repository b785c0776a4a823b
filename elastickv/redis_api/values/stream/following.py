"""How `elastickv import` follows XADD and XTRIM, which servers accept in this form only from a primary."""

from typing import Final

from elastickv.redis_api.values.pieces import ReplicationRules
from elastickv.redis_api.values.stream.producers import automatic_id

_TRIMMING: Final = (b"MAXLEN", b"MINID")
_WORDS_OF_XADD_OPTIONS: Final = {
    **dict.fromkeys((b"NOMKSTREAM", b"KEEPREF", b"DELREF", b"ACKED"), 1),
    **dict.fromkeys((*_TRIMMING, b"LIMIT", b"IDMPAUTO"), 2),
    b"IDMP": 3,
}
_HARMLESS: Final = ("No such message in stream", "IID already exists")
"""The errors of XIDMPRECORD if its XADD has trimmed the entry, or if the cluster remembers IDs longer than
the source."""


def _for_clients(words: list[bytes]) -> list[list[bytes]]:
    """Rewrite a replicated XADD or XTRIM as commands that a client may send.

    A primary replaces ~ and * with their results, but leaves LIMIT and IDMP, which clients may only use with ~ and *.
    """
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


REPLICATION_RULES: Final = ReplicationRules({b"XADD": _for_clients, b"XTRIM": _for_clients}, _HARMLESS)
