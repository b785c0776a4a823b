"""How an import or an export says why it has failed."""

from __future__ import annotations


class TransferError(Exception):
    """The message says what has failed, and why."""


def key_text(name: bytes) -> str:
    """Return the name of a key for a message. Bytes that are not printable text are escaped."""
    text = name.decode(errors="backslashreplace")
    return '"' + "".join(character if character.isprintable() else ascii(character)[1:-1] for character in text) + '"'
