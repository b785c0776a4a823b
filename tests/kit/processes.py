"""What a process uses of the machine."""

from __future__ import annotations

import os
from pathlib import Path


def memory_mb(pid: int) -> int:
    pages = int(Path(f"/proc/{pid}/statm").read_text().split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE") >> 20


def own_memory_mb(pid: int) -> int:
    """Without mapped files, which the kernel can drop."""
    _, pages, of_files = map(int, Path(f"/proc/{pid}/statm").read_text().split()[:3])
    return (pages - of_files) * os.sysconf("SC_PAGE_SIZE") >> 20


def cpu_seconds(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
