"""The values of --raftGroups and --shardRanges, in the syntax of the Go server, which can have several Raft groups.

Here a cluster is one group, so they may only give it an ID and an address, and name ranges that together are all keys.
"""

from __future__ import annotations

import re
from dataclasses import dataclass

from elastickv.config.kinds import ADVERTISED_ADDRESS, Address, Kind, Shape
from elastickv.config.text_files import unquoted


@dataclass(frozen=True, slots=True)
class RaftGroup:
    id: int
    address: Address


@dataclass(frozen=True, slots=True)
class ShardRange:
    start: bytes
    end: bytes
    """The exclusive end of the range; empty for no upper bound."""
    group_id: int


def _entries(text: str, form: str) -> list[tuple[str, str]]:
    """Split a list of `key=value`. Keys may contain spaces and semicolons, which separate entries only after a
    value."""
    entries = []
    with_commas = re.sub(r"(=\s*[^\s;,]+)[\s;]+", r"\1,", unquoted(text))
    for item in filter(None, map(str.strip, with_commas.split(","))):
        before, equals, after = item.partition("=")
        if not equals:
            raise ValueError(f'"{item}" has no "="; {form} is expected')
        entries.append((before.strip(), after.strip()))
    return entries


def _group_id(text: str) -> int:
    if not re.fullmatch("[0-9]{1,20}", text) or not 0 < int(text) < 1 << 64:
        raise ValueError(f'"{text}" is not the ID of a group, which is a number from 1 on')
    return int(text)


def _check_one_group(count: int) -> None:
    if count > 1:
        raise ValueError(f"it names {count} groups, but a cluster is one Raft group with all keys; name only one")


def _group(text: str) -> RaftGroup | None:
    entries = _entries(text, "groupID=host:port")
    _check_one_group(len(entries))
    return RaftGroup(_group_id(entries[0][0]), ADVERTISED_ADDRESS.parse(entries[0][1])) if entries else None


def _ranges(text: str) -> tuple[ShardRange, ...]:
    ranges = []
    for bounds, group in _entries(text, "start:end=groupID"):
        first, colon, last = bounds.partition(":")
        if not colon:
            raise ValueError(f'"{bounds}" has no ":"; start:end=groupID is expected')
        start, end = (key.strip().encode(errors="surrogateescape") for key in (first, last))
        if end and start >= end:
            raise ValueError(f'the start of "{bounds}" is not before its end')
        ranges.append(ShardRange(start, end, _group_id(group)))
    _check_one_group(len({shard.group_id for shard in ranges}))
    ranges.sort(key=lambda shard: shard.start)
    covered = b""
    for number, shard in enumerate(ranges):
        if number and (not covered or shard.start < covered):
            raise ValueError(f'two ranges have the key "{shard.start.decode(errors="replace")}"')
        if shard.start > covered:
            raise _gap(covered, shard.start)
        covered = shard.end
    if covered:
        raise _gap(covered, b"")
    return tuple(ranges)


def _gap(start: bytes, end: bytes) -> ValueError:
    missing = (start + b":" + end).decode(errors="replace")
    return ValueError(f'the range "{missing}" is missing; the one Raft group of a cluster has all keys')


RAFT_GROUP = Kind("groupID=host:port", _group, Shape.LIST)
SHARD_RANGES = Kind("start:end=groupID,...", _ranges, Shape.LIST)
