"""How the commands of a group are compared with a real server. The module of each group declares a `Group`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from random import Random

from tests.conformance.words import Words
from tests.kit.references.redis_server import Server

Maker = Callable[[Random], Words]
"""Makes one random command."""
Normaliser = Callable[[Words, object], object]
"""Converts the decoded reply to a command (never an error) to the part that must be the same on both servers."""


@dataclass(frozen=True, slots=True)
class Group:
    makers: tuple[Maker, ...]
    """One of them is chosen at random. To choose a maker twice as often, add it twice."""
    server: Server = Server.VALKEY
    """The reference. Commands and options that only Redis has are a group of their own. Groups are only mixed with
    those of the same server, so such a group also needs makers that create its data, and its own `questions` and
    `excused`. Everything else that the groups of Valkey declare holds for it, too."""
    questions: tuple[bytes, ...] = ()
    """Commands that read the stored data of each key after the random commands, for example "LRANGE KEY 0 -1". KEY is
    replaced by the key; without KEY, the key is the last argument."""
    normalisers: Mapping[bytes, Normaliser] = field(default_factory=dict)
    """By the name of the command in upper case, for replies that may differ although both servers are correct."""
    excused: Callable[[Words, bytes, bytes], bool] | None = None
    """Called with a command, our reply and that of the reference. Returns whether this is one of the differences that
    docs/redis.md lists."""
    correctives: Mapping[bytes, Words] = field(default_factory=dict)
    """By the name of a command in upper case: a command that only the reference executes just before it, because a
    defect of the reference would change the reply otherwise."""
    whole: frozenset[bytes] = frozenset()
    """Commands whose arguments are never removed at random, because the stored data would then depend on chance or on
    the time."""
    small: Mapping[str, int] = field(default_factory=dict)
    """CONFIG parameters and their low values for half of the comparisons, so that a few elements are a large
    collection."""


def shuffled(_: Words, reply: object) -> object:
    """Sort the elements of an array, for replies in any order."""
    return sorted(reply, key=repr) if isinstance(reply, list) else reply


def how_many(_: Words, reply: object) -> object:
    """Return only the number of elements, for replies with random elements."""
    return len(reply) if isinstance(reply, list) else reply is None


def scanned(words: Words, reply: object, ordered: Callable[[Words, object], object] = shuffled) -> object:
    if not isinstance(reply, list) or b"1000" not in words:
        return "some"  # the number of elements per call may differ
    return [reply[0], ordered(words, reply[1])]
