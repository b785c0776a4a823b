"""What a client has asked for with REPLCONF, before it sends SYNC."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, slots=True)
class RdbRequest:
    like_replica: bool = False
    """The client has named its capabilities, as every replica does."""
    file_only: bool = False
    """The client expects no replication stream after the file."""
    knows_marks: bool = False
    """The client finds the end of the file by an EOF mark, and needs no size."""
    keys: bool = True
    functions: bool = True
    dialect: str = ""
    """The dialect of the file; empty for the cluster's setting rdb-dialect."""


NO_REQUEST: Final = RdbRequest()
