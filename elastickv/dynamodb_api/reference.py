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
    for operation in sorted(operations.values(), key=lambda declared: (declared.service, declared.name)):
        parameters = (
            ", ".join(_parameter(name, kind, operation) for name, kind in operation.shape.members.items()) or "none"
        )
        suffix = " (Streams)" if operation.service == STREAMS else ""
        notes = "".join(f" {note[0].upper()}{note[1:]}." for note in operation.notes)
        lines.append(f"| {operation.name}{suffix} | {parameters} | {operation.summary}{notes} |")
    return "\n".join(lines)
