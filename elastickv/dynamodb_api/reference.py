"""Generates the table of operations in docs/dynamodb.md from their declarations."""

from __future__ import annotations

from collections.abc import Mapping

from elastickv.dynamodb_api.model.kinds import Kind
from elastickv.dynamodb_api.model.registry import STREAMS, Operation


def _parameter(name: str, kind: Kind, operation: Operation) -> str:
    needed = kind.required or name in operation.shape.parameters
    return f"**{name}**" if needed else name


def table(operations: Mapping[str, Operation]) -> str:
    """Return the table as Markdown. Required parameters are bold."""
    lines = ["| operation | parameters | what it does here |", "|---|---|---|"]
    for one in sorted(operations.values(), key=lambda one: (one.service, one.name)):
        parameters = ", ".join(_parameter(name, kind, one) for name, kind in one.shape.members.items()) or "none"
        suffix = " (Streams)" if one.service == STREAMS else ""
        notes = "".join(f" {note[0].upper()}{note[1:]}." for note in one.notes)
        lines.append(f"| {one.name}{suffix} | {parameters} | {one.summary}{notes} |")
    return "\n".join(lines)
