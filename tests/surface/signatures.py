"""Writes the parameters of a function as text, and decides whether the calls that were valid before still are."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from typing import Any


def parameters(function: Callable[..., Any]) -> str:
    """Return the parameters without their types and the values of their defaults: `(a, b=..., *, c)`."""
    plain = [
        each.replace(annotation=each.empty, default=each.empty if each.default is each.empty else ...)
        for each in inspect.signature(function).parameters.values()
    ]
    return str(inspect.Signature(plain)).replace("Ellipsis", "...")


def accepts(new: str, old: str) -> bool:
    """Whether a function with the parameters `new` accepts every call of one with the parameters `old`."""
    now, before = (inspect.signature(eval(f"lambda {text[1:-1]}: None")) for text in (new, old))
    every = before.parameters.values()
    open_ends = {each.kind for each in every if each.kind in (each.VAR_POSITIONAL, each.VAR_KEYWORD)}
    if not open_ends <= {each.kind for each in now.parameters.values()}:
        return False
    named = [each for each in every if each.kind not in open_ends]
    for given in (named, [each for each in named if each.default is each.empty]):
        for last in (inspect.Parameter.POSITIONAL_ONLY, inspect.Parameter.POSITIONAL_OR_KEYWORD):
            by_position = [each.name for each in given if each.kind <= last]
            by_name = {each.name: each.name for each in given if each.kind > last}
            try:
                bound = now.bind(*by_position, **by_name).arguments
            except TypeError:
                return False
            # An argument that could be given by name must still reach the parameter with this name.
            if any(bound.get(each.name) != each.name for each in given if each.kind != each.POSITIONAL_ONLY):
                return False
    return True
