"""Keeps the names of earlier releases working, with a warning that gives the new name (docs/compatibility.md).

The old names are added at run time, so mypy refuses them in this project, and compiled code does not become slower.
"""

from __future__ import annotations

import warnings
from functools import partial
from types import ModuleType
from typing import Final

from elastickv.raft import core, lease, log, ready, types, voter

RENAMED: Final[dict[ModuleType | type, dict[str, str]]] = {
    core.Core: {"heard_from_leader": "follow", "promise": "send_after_append", "promises": "messages_after_append"},
    lease: {"MAX_OPEN_ROUNDS": "MAX_UNCONFIRMED_ROUNDS"},
    lease.Lease: {"open": "grant"},
    log: {"fitting": "limit_size"},
    ready.Ready: {"promises": "messages_after_append"},
    types: {"NOBODY": "NO_NODE"},
    voter: {"refuses_to_listen": "must_ignore"},
}
"""The new name for each old name of a module or a class."""


class _Renamed:
    """An attribute of a class that stands for another one."""

    def __init__(self, owner: type, old: str) -> None:
        self._owner, self._old = owner, old

    def __get__(self, instance: object, owner: type) -> object:
        return _get(self._owner, owner if instance is None else instance, self._old, stacklevel=3)


def _get(owner: ModuleType | type, holder: object, old: str, stacklevel: int = 2) -> object:
    if (new := RENAMED[owner].get(old)) is None:
        raise AttributeError(f"module {owner.__name__!r} has no attribute {old!r}")
    # Python hides a DeprecationWarning unless the main script causes it.
    warnings.warn(f"{owner.__name__}.{old} is an old name; use {new}", FutureWarning, stacklevel=stacklevel)
    return getattr(holder, new)


def install() -> None:
    for owner, names in RENAMED.items():
        if isinstance(owner, ModuleType):
            vars(owner)["__getattr__"] = partial(_get, owner, owner)
        else:
            for old in names:
                setattr(owner, old, _Renamed(owner, old))
