"""The audit log: who has changed members, users, settings or credentials, when, and from where.

Its lines are part of the node's log, with the logger `audit`, or in a file of their own (--auditLogFile). They contain
no passwords and no keys.
"""

from __future__ import annotations

import logging
import stat
from collections.abc import Mapping
from contextlib import suppress
from logging.handlers import WatchedFileHandler
from pathlib import Path

from elastickv.observability.logs import JsonFormatter

log = logging.getLogger("elastickv.audit")
log.setLevel(logging.INFO)  # regardless of --logLevel


def record(action: str, details: Mapping[str, object], **who: str) -> None:
    """Record what has changed, and who has done it: the address of the `client`, and its Redis `user`, or its `role`
    and `certificate` in gRPC. Empty values are left out."""
    log.info(action, extra={**{name: value for name, value in who.items() if value}, "details": details})


def open_file(path: Path, node: str) -> None:
    """Write the following lines to this file. It is opened again after logrotate has moved it. Raises OSError."""
    handler = WatchedFileHandler(path, encoding="utf-8")
    mode = path.stat().st_mode
    if stat.S_ISREG(mode) and mode & stat.S_IRWXO:  # the group may be that of a log collector
        with suppress(PermissionError):  # its owner has chosen the mode
            path.chmod(stat.S_IMODE(mode) & ~stat.S_IRWXO)
    handler.setFormatter(JsonFormatter(node))
    log.addHandler(handler)
    log.propagate = False
