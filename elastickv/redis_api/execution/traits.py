"""Tells before a command runs whether it may write or use more memory, for CLIENT PAUSE WRITE and maxmemory.

For most commands this depends on their flags in the command table. For a script with a shebang it depends on the flags
of the script. A script without a shebang may write, and maxmemory is checked for each of its writes.
"""

from __future__ import annotations

from typing import NamedTuple

from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.execution.state import ServerState


class Traits(NamedTuple):
    writes: bool
    """The command may change data, or send messages to other nodes (PUBLISH)."""
    grows: bool
    """The command is refused while maxmemory is exceeded."""


def traits_of(state: ServerState, route: Route, argv: list[bytes]) -> Traits:
    if route.runs_script and len(argv) > 1:
        flags = state.scripts.declared_flags(route.name, argv[1])
        if flags is not None:
            reads = route.readonly or b"no-writes" in flags
            return Traits(writes=not reads, grows=not (reads or b"allow-oom" in flags))
    return Traits(writes=route.replicates, grows=route.may_grow if state.routes.only_removals else route.deny_oom)
