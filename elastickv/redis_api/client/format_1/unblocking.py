"""How a follower of format 1 ends the blocking command of a client at the leader."""

from collections import deque
from typing import Final

from elastickv.redis_api.client.pending import Entry
from elastickv.redis_api.codecs.errors import UNBLOCKED
from elastickv.redis_api.execution.blocking import BlockedClient
from elastickv.redis_api.execution.session import Session

UNBLOCK: Final = b"ELASTICKV.UNBLOCK"


def apply_unblock(session: Session, backlog: deque[Entry]) -> None:
    """Execute an ELASTICKV.UNBLOCK in the backlog, if the client waits for keys."""
    if isinstance(session.blocked, BlockedClient):
        for entry in backlog:
            if isinstance(entry, list) and entry[0] == UNBLOCK:
                backlog.remove(entry)
                session.blocked.unblock(UNBLOCKED if entry[1:] == [b"ERROR"] else None)
                return
