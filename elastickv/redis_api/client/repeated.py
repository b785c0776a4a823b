"""The names of a fast path of release 0.1.0 for equal commands in a pipeline. Nothing in this project uses them."""

from __future__ import annotations

from typing import Final

MAX_REPEATED: Final = 1
"""The longest row of commands that is run as one."""


def run_together(call: object, route: object, commands: object) -> list[bytes]:
    """Return no replies. As in 0.1.0, this tells the caller to run the commands one by one, with the same result."""
    return []
