"""How a node divides its memory. docs/sizing.md has the sum."""

from __future__ import annotations

from dataclasses import dataclass

from elastickv.redis_api.execution.state import SCRIPT_BYTES
from elastickv.runtime.settings import MEMTABLE_BYTES, memtable_most_bytes


@dataclass(frozen=True, slots=True)
class MemoryShares:
    """The defaults for a machine or container with this much memory."""

    total: int

    @property
    def clients(self) -> int:
        return self.total // 4

    @property
    def scripts(self) -> int:
        return max(16 << 20, min(SCRIPT_BYTES, self.total // 8))

    @property
    def memtable(self) -> int:
        return max(1 << 20, min(MEMTABLE_BYTES, self.total // 64))

    @property
    def write_buffer(self) -> int:
        return memtable_most_bytes(self.total)

    @property
    def trees(self) -> int:
        return self.total // 16

    @property
    def search(self) -> int:
        return self.total // 8

    @property
    def page_cache(self) -> int:
        """What the process usually leaves to the page cache."""
        return max(self.total * 3 // 4 - (128 << 20), 0)

    @property
    def process(self) -> int:
        """The limit for the resident memory. The rest is for the kernel's buffers and the page cache, and for what one
        step of a request takes."""
        return self.total * 3 // 4
