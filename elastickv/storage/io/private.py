"""Takes the access to existing files away from the other users of the machine."""

from __future__ import annotations

import logging
import stat
from contextlib import suppress
from pathlib import Path

_log = logging.getLogger(__name__)


def make_private(path: Path) -> None:
    """Close a file, or a directory and its content. Only `path` itself may be a link.

    A directory of another owner, such as a mount point, stays as it is. It is enough that its content is private."""
    try:
        mode = path.stat().st_mode
        children = sorted(path.iterdir()) if stat.S_ISDIR(mode) else []
    except OSError:
        return  # it does not exist, or is private to another user
    if mode & 0o077:
        try:
            path.chmod(stat.S_IMODE(mode) & ~0o077)
        except OSError as error:
            if stat.S_ISREG(mode) and mode & stat.S_IROTH and path.parent.stat().st_mode & stat.S_IXOTH:
                _log.warning("every user can read %s, and this node cannot change that: %s", path, error.strerror)
    for child in children:
        if not child.is_symlink() and child.name != "lost+found":
            make_private(child)


def stop_others_writing(directory: Path) -> None:
    """Whoever may write to a directory can replace its files, unless it is sticky, as /tmp is."""
    mode = stat.S_IMODE(directory.stat().st_mode)
    if mode & stat.S_IWOTH and not mode & stat.S_ISVTX:
        with suppress(OSError):  # it belongs to another user, so this one may need the permission
            directory.chmod(mode & ~stat.S_IWOTH)
