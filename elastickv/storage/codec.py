"""Encodes and decodes the small records on disk: configurations, applied indexes, membership changes.

They are JSON, so that an operator can read them in an emergency. Every record contains the format version that a
release must know to read it, and decoders refuse newer ones. They ignore unknown keys.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import asdict, fields
from typing import Any

import orjson

from elastickv.errors import Fault, KvError, NotServing
from elastickv.formats import SUPPORTED, newer
from elastickv.problems import Code
from elastickv.raft.types import (
    ConfChange,
    ConfChangeKind,
    ConfChangeStep,
    ConfState,
    Entry,
    EntryKind,
    Member,
    SnapshotMeta,
    Transition,
)
from elastickv.storage.engine import Applied

VERSION = 1
"""The format version in which these records were last changed."""

_ANY_VERSION = 1 << 31
"""Accepts configuration entries of any version. `Replica.use_format` checks their version, and tells the
operator what to do."""
_MEMBER_FIELDS = tuple(field.name for field in fields(Member))


class Corruption(KvError):
    """Data on disk is not what was written."""

    def __init__(self, message: str) -> None:
        super().__init__(Fault.INTERNAL, message, code=Code.DAMAGED)


class DamagedState(Corruption, NotServing):
    """The state of this node is damaged, so another node must execute the request."""

    def __init__(self, message: str) -> None:
        NotServing.__init__(self, message)
        self.code = Code.DAMAGED


class CannotDecompress(KvError):
    """A library has refused a record whose checksum matches. That is no damage, and another copy would not help."""

    def __init__(self, library: str, reason: str) -> None:
        advice = "install the version that this release was tested with"
        super().__init__(Fault.INTERNAL, f"{library} cannot decompress an intact record: {reason}; {advice}")


class NewerFormat(Corruption):
    """The data may be intact, but a newer release has written them."""

    def __init__(self, message: str) -> None:
        super().__init__(message)
        self.code = Code.FAILED  # not DAMAGED, or a recovery would pass over these data


def load_object(data: bytes, what: str, newest: int = SUPPORTED.newest) -> dict[str, Any]:
    """Parse a JSON object and check its format version. Raises Corruption."""
    try:
        record = orjson.loads(data)
    except orjson.JSONDecodeError as error:
        raise Corruption(f"{what} is damaged: {error}") from error
    if not isinstance(record, dict):
        raise Corruption(f"{what} is damaged: not an object")
    version = record.get("version")
    if not isinstance(version, int) or version < 1:
        raise Corruption(f"{what} is damaged: it has the format version {version!r}")
    if version > newest:
        raise NewerFormat(newer(what, version, record.get("release"), newest))
    return record


# -- configuration and snapshots --------------------------------------------------------------------------------------


def conf_state_to_dict(state: ConfState) -> dict[str, Any]:
    return {
        "voters": list(state.voters),
        "learners": list(state.learners),
        "voters_outgoing": list(state.voters_outgoing),
        "learners_next": list(state.learners_next),
        "auto_leave": state.auto_leave,
        "members": [asdict(member) for member in state.members],
        "format_version": state.format_version,
    }


def conf_state_from_dict(record: Mapping[str, Any]) -> ConfState:
    try:
        return ConfState(
            voters=_names(record["voters"]),
            learners=_names(record["learners"]),
            voters_outgoing=_names(record["voters_outgoing"]),
            learners_next=_names(record["learners_next"]),
            auto_leave=bool(record["auto_leave"]),
            members=tuple(
                Member(**{name: str(member[name]) for name in _MEMBER_FIELDS}) for member in record["members"]
            ),
            format_version=int(record.get("format_version", 1)),
        )
    except (KeyError, TypeError, ValueError) as error:
        raise Corruption(f"a configuration record is damaged: {error!r}") from error


def _text_or_none(value: object) -> str | None:
    return None if value is None else str(value)


def _names(names: Sequence[Any]) -> tuple[str, ...]:
    return tuple(str(name) for name in names)


def snapshot_meta_to_dict(meta: SnapshotMeta) -> dict[str, Any]:
    return {"index": meta.index, "term": meta.term, "conf_state": conf_state_to_dict(meta.conf_state)}


def snapshot_meta_from_dict(record: Mapping[str, Any]) -> SnapshotMeta:
    try:
        return SnapshotMeta(int(record["index"]), int(record["term"]), conf_state_from_dict(record["conf_state"]))
    except (KeyError, TypeError, ValueError) as error:
        raise Corruption(f"a snapshot record is damaged: {error!r}") from error


def encode_applied(applied: Applied) -> bytes:
    return orjson.dumps(
        {
            "version": VERSION,
            "index": applied.index,
            "term": applied.term,
            "conf_state": conf_state_to_dict(applied.conf_state),
            "conf_index": applied.conf_index,
            "writer": applied.writer,
        }
    )


def decode_applied(data: bytes) -> Applied:
    record = load_object(data, "the applied mark")
    try:
        return Applied(
            index=int(record["index"]),
            term=int(record["term"]),
            conf_state=conf_state_from_dict(record["conf_state"]),
            conf_index=int(record["conf_index"]),
            writer=str(record["writer"]),
        )
    except (KeyError, TypeError, ValueError) as error:
        raise Corruption(f"the applied mark is damaged: {error!r}") from error


# -- membership changes in log entries --------------------------------------------------------------------------------


def encode_conf_change(change: ConfChange, effects: bytes = b"") -> bytes:
    """Return the data of a CONFIG entry. It is empty for the change that ends a joint configuration.

    Only the first entry of a cluster has `effects` (`kv.replication.effects`).
    """
    if change == ConfChange():
        return b""
    return orjson.dumps(
        {
            # Releases that do not know the new format version of the cluster refuse this entry, and stop.
            "version": max(VERSION, change.format_version),
            "transition": int(change.transition),
            "steps": [asdict(step) for step in change.steps],
            "format_version": change.format_version,
            **({"effects": effects.hex()} if effects else {}),
        }
    )


def effects_in(entry: Entry) -> bytes:
    """Return the encoded changes of data that an entry of any kind has; empty when it has none."""
    if entry.kind is EntryKind.NORMAL or not entry.data:
        return entry.data
    return bytes.fromhex(load_object(entry.data, "a configuration entry", newest=_ANY_VERSION).get("effects", ""))


def decode_conf_change(data: bytes) -> ConfChange:
    if not data:
        return ConfChange()
    record = load_object(data, "a configuration entry", newest=_ANY_VERSION)
    try:
        return ConfChange(
            steps=tuple(
                ConfChangeStep(
                    ConfChangeKind(step["kind"]),
                    str(step["node"]),
                    str(step["address"]),
                    str(step["instance"]),
                    _text_or_none(step["redis_address"]),
                    _text_or_none(step["dynamo_address"]),
                )
                for step in record["steps"]
            ),
            transition=Transition(record["transition"]),
            format_version=int(record.get("format_version", 0)),
        )
    except (KeyError, TypeError, ValueError) as error:
        raise Corruption(f"a configuration entry is damaged: {error!r}") from error
