"""Rewrites the commands that Redis and Valkey accept only from a primary, or that only Redis accepts in this form."""

from typing import Final

from elastickv.redis_api.values.kinds import KINDS

_REWRITTEN: Final = {name: rewrite for kind in KINDS.values() for name, rewrite in kind.following.rewritten.items()}
_FROM_VALKEY: Final = _REWRITTEN | {
    name: rewrite for kind in KINDS.values() for name, rewrite in kind.following.rewritten_from_valkey.items()
}


def is_harmless(error: Exception) -> bool:
    return any(str(error).startswith(kind.following.harmless) for kind in KINDS.values())


def for_clients(words: list[bytes], *, from_valkey: bool = False) -> list[list[bytes]]:
    """Return the commands that have the effect of one command of a replication stream."""
    rewrite = (_FROM_VALKEY if from_valkey else _REWRITTEN).get(words[0].upper())
    return [words] if rewrite is None else rewrite(words)
