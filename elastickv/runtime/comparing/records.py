"""The records and messages of a comparison."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import asdict, dataclass, field
from struct import Struct
from typing import Final

import orjson

from elastickv.kv.keyspace import META, read_u64, u64

BEGIN_KEY: Final = META + b"comparison"
"""The key of the last `Range`. The members compare their states after the entry that writes it."""
RESULTS_KEY: Final = META + b"comparison-results"
SERVICE: Final = "range-digests"
"""A channel with one `Reading`."""

_READING: Final = Struct(">QQBH")
"""The name, the size of the range, and the lengths of the digest and of the next key, which follow."""


@dataclass(frozen=True, slots=True)
class Range:
    """The records from the key `start` on, up to the one with which their keys and values reach `size_bytes`."""

    name: int
    """The steady time at which the leader asked for the digests. It is greater than all earlier names."""
    size_bytes: int
    start: bytes = b""

    def encode(self) -> bytes:
        return u64(self.name) + u64(self.size_bytes) + self.start

    @staticmethod
    def decode(record: bytes) -> Range | None:
        """Return None for a record from before format 6, which has only a name, and meant the whole state."""
        return Range(read_u64(record), read_u64(record, 8), record[16:]) if record[8:] else None


@dataclass(frozen=True, slots=True)
class Reading:
    """What a member has found in a range."""

    name: int
    digest: str = ""
    """Empty if the member has missed the range, and can only take part if the leader repeats it."""
    size_bytes: int = 0
    next_key: bytes = b""
    """Where the next range starts; empty after the last one."""

    def encode(self) -> bytes:
        digest = bytes.fromhex(self.digest)
        return _READING.pack(self.name, self.size_bytes, len(digest), len(self.next_key)) + digest + self.next_key

    @staticmethod
    def decode(message: bytes) -> Reading | None:
        """Return None if the message is not complete yet."""
        if len(message) < _READING.size:
            return None
        name, size_bytes, digest_bytes, key_bytes = _READING.unpack_from(message)
        rest = message[_READING.size :]
        if len(rest) != digest_bytes + key_bytes:
            return None
        return Reading(name, rest[:digest_bytes].hex(), size_bytes, rest[digest_bytes:])


@dataclass(frozen=True, slots=True)
class Position:
    """How far a comparison has come. With it, any leader can continue."""

    name: int
    """The name of the present range."""
    since_ms: int
    """The name of the first attempt at that range."""
    agreeing: list[str]
    """The members that had the same digest in all earlier ranges."""
    used_bytes: int
    """The size of the leader's pages when the comparison began."""
    total_bytes: int
    """An estimate of `done_bytes` at the end."""
    done_bytes: int = 0
    start: str = ""
    """The first key of the present range, in hexadecimal digits."""
    absent: list[str] = field(default_factory=list)
    """The members for which the leader has waited in vain. It waits for them again when they have sent a digest."""
    disputed: dict[str, str] = field(default_factory=dict)
    """The digests of the first range in which they differed and none had a majority."""
    ended_ms: int = 0
    """0 while the comparison runs."""


@dataclass(frozen=True, slots=True)
class Results:
    began_ms: int = 0
    digests: dict[str, str] = field(default_factory=dict)
    """The digests of the range `name`. They are only recorded if they differ."""
    agreed_ms: int = 0
    """When the last comparison began in which all members had the same digests."""
    position: Position | None = None
    """None before the first comparison, and in a record from before format 6, which has the digests of whole states."""

    @property
    def name(self) -> int:
        return self.position.name if self.position else self.began_ms

    @property
    def running(self) -> Position | None:
        """The position of a comparison that has not ended."""
        return self.position if self.position and not self.position.ended_ms else None

    def disputed(self, voters: Collection[str]) -> dict[str, str]:
        """Return the digests of the voters in a range where they differ and none has a majority."""
        return dispute(self.position.disputed if self.position else {}, voters) or dispute(self.digests, voters)

    def encode(self) -> bytes:
        return orjson.dumps({key: value for key, value in asdict(self).items() if value is not None})

    @staticmethod
    def decode(record: bytes) -> Results:
        fields = orjson.loads(record)
        if "position" in fields:
            fields["position"] = Position(**fields["position"])
        return Results(**fields)


def majority_digest(digests: Mapping[str, str], voters: Collection[str]) -> str:
    """Return the digest that a majority of the voters has; empty if there is none."""
    votes = Counter(digest for member, digest in digests.items() if member in voters)
    return next((digest for digest, count in votes.items() if 2 * count > len(voters)), "")


def dispute(digests: Mapping[str, str], voters: Collection[str]) -> dict[str, str]:
    """Return the digests of the voters if they differ and none has a majority."""
    votes = {member: digest for member, digest in digests.items() if member in voters}
    return votes if len(set(votes.values())) > 1 and not majority_digest(votes, voters) else {}
