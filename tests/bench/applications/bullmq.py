"""BullMQ itself: producers add jobs to a queue while workers complete them (tests/e2e/bullmq/jobs.mjs)."""

from __future__ import annotations

import subprocess
from pathlib import Path

from tests.kit import tools

BULLMQ = Path(__file__).parents[2] / "e2e/bullmq"


def run(address: tuple[str, int], jobs: int) -> None:
    """Add and complete `jobs` jobs in a new queue. RuntimeError unless each of them was done once."""
    tools.npm_ci(BULLMQ)
    command = [tools.node(), str(BULLMQ / "jobs.mjs"), address[0], str(address[1]), str(jobs)]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60 + jobs / 10)
    if done.returncode or done.stdout != f"{jobs} jobs were done once\n":
        raise RuntimeError(f"BullMQ failed: {done.stdout[-500:]}{done.stderr[-1500:]}")
