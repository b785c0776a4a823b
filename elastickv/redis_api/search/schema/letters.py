"""Lower case for texts that are usually, but not always, UTF-8."""

from __future__ import annotations


def lowered(text: bytes) -> bytes:
    if text.isascii():
        return text.lower()
    return text.decode(errors="surrogateescape").lower().encode(errors="surrogateescape")
