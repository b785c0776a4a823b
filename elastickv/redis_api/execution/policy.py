"""The rules for a command that depend on its caller: a client, MULTI, EXEC or a script. See
`dispatch.Router.perform`."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from elastickv.redis_api.acl.permissions import Denial, text_in_exec
from elastickv.redis_api.codecs.errors import NOT_IN_MULTI, RedisError
from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.table.registry import Flag


def _no_permission(denial: Denial) -> bytes:
    return b"NOPERM " + denial.text()


@dataclass(frozen=True, slots=True)
class Policy:
    """The rules for one kind of caller. The defaults are those for commands that a client sends."""

    context: bytes = b"toplevel"
    """The context that ACL LOG shows."""
    denied: Callable[[Denial], bytes] = _no_permission
    """The error for a user who lacks the permission."""
    unknown: RedisError | None = None
    """The error for an unknown command; None for the default, which quotes the command."""
    wrong_arity: RedisError | None = None
    """The error for a wrong number of arguments; None for the default, which names the command."""
    forbidden: int = 0
    """Bits of the flags with which a command is refused."""
    forbidden_error: RedisError = NOT_IN_MULTI
    """The error for `forbidden`."""
    from_client: bool = True
    """Check maxmemory and the client's subscriptions. Commands in EXEC and scripts are not checked again for these."""
    last_check: Callable[[Route, list[bytes]], None] | None = None
    """Called after all other checks; raises RedisError to refuse the command."""
    shown_as: bytes | None = b""
    """The source that MONITOR shows: empty for the client's address, None to hide the command."""


CLIENT: Final = Policy()
"""A command that a client has sent."""
IN_MULTI: Final = Policy(context=b"multi", forbidden=Flag.NO_MULTI.value)
"""A command that a client has sent after MULTI, and that is usually queued."""
IN_EXEC: Final = Policy(context=b"multi", denied=text_in_exec, from_client=False)
"""A queued command that EXEC executes."""
RESUMED: Final = Policy(shown_as=None)
"""The command of a blocked client that runs again because one of its keys has changed."""
