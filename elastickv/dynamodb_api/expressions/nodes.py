"""The syntax tree of all expressions. It is immutable, so that requests can share a cached tree.

The parser creates paths with placeholders (`#n`), which `resolve` replaces by attribute names. Placeholders of values
remain in the tree, because the values differ between requests.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypeAlias

Steps: TypeAlias = tuple[str | int, ...]


@dataclass(frozen=True, slots=True)
class Path:
    """A document path: the name of an attribute, followed by keys of maps and indexes of lists."""

    steps: Steps

    def __str__(self) -> str:
        return "[" + ", ".join(f"[{step}]" if isinstance(step, int) else step for step in self.steps) + "]"


@dataclass(frozen=True, slots=True)
class ValueRef:
    name: str
    """The placeholder, with its colon."""


@dataclass(frozen=True, slots=True)
class Function:
    name: str
    arguments: tuple[Operand, ...]


@dataclass(frozen=True, slots=True)
class Arithmetic:
    operator: str
    """+ or -"""
    left: Operand
    right: Operand


Operand: TypeAlias = Path | ValueRef | Function | Arithmetic


@dataclass(frozen=True, slots=True)
class Comparison:
    operator: str
    """=, <>, <, <=, >, >="""
    left: Operand
    right: Operand


@dataclass(frozen=True, slots=True)
class Between:
    operand: Operand
    low: Operand
    high: Operand


@dataclass(frozen=True, slots=True)
class In:
    operand: Operand
    options: tuple[Operand, ...]


@dataclass(frozen=True, slots=True)
class Not:
    condition: Condition


@dataclass(frozen=True, slots=True)
class And:
    """Two or more conditions with AND."""

    conditions: tuple[Condition, ...]


@dataclass(frozen=True, slots=True)
class Or:
    """Two or more conditions with OR."""

    conditions: tuple[Condition, ...]


Condition: TypeAlias = Comparison | Between | In | Function | Not | And | Or


@dataclass(frozen=True, slots=True)
class SetAction:
    path: Path
    value: Operand


@dataclass(frozen=True, slots=True)
class RemoveAction:
    path: Path


@dataclass(frozen=True, slots=True)
class AddAction:
    path: Path
    value: ValueRef


@dataclass(frozen=True, slots=True)
class DeleteAction:
    path: Path
    value: ValueRef


Action: TypeAlias = SetAction | RemoveAction | AddAction | DeleteAction


@dataclass(frozen=True, slots=True)
class Update:
    """The actions of an update, in the order of the text."""

    actions: tuple[Action, ...]
    sections: tuple[str, ...]
    """SET, REMOVE, ... in the order of the text. `resolve` reports repeated ones."""


@dataclass(frozen=True, slots=True)
class Projection:
    paths: tuple[Path, ...]


@dataclass(frozen=True, slots=True)
class ConditionTree:
    condition: Condition
    redundant_parentheses: bool
