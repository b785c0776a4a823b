"""Sidekiq: five threads add jobs one by one, and one process with ten threads does them. One job in 20 is scheduled.

Half of the jobs are added before the workers start, and so wait in the queue. The others are added while the workers
wait, which costs a leader less (docs/decisions/0041).

It needs Debian's package ruby-sidekiq, which `make setup` does not install, because no test uses it.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import threading
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from itertools import islice
from pathlib import Path

import redis

APPLICATION = Path(__file__).with_suffix(".rb")
WORKERS = 10
LIMIT_SECONDS = 300


def _add(numbers: range, environment: Mapping[str, str]) -> None:
    command = ["ruby", str(APPLICATION), str(numbers.start), str(numbers.stop)]
    if subprocess.run(command, env=environment, timeout=LIMIT_SECONDS).returncode:
        raise RuntimeError("the jobs could not be added")


def run(address: tuple[str, int], jobs: int, *, backlog: float = 0.5) -> None:
    """Do this many jobs, of which the part `backlog` is added first. Raises RuntimeError unless each was done once."""
    if not (shutil.which("sidekiq") and shutil.which("ruby")):
        raise RuntimeError("Sidekiq is not installed: apt-get install ruby-sidekiq")
    environment = {**os.environ, "REDIS_URL": f"redis://{address[0]}:{address[1]}/0"}
    early = int(jobs * backlog)
    _add(range(early), environment)
    command = ["sidekiq", "-e", "production", "-c", str(WORKERS), "-r", str(APPLICATION)]
    with (
        ThreadPoolExecutor(1) as reader,
        subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as worker,
    ):
        lines = worker.stdout
        assert lines is not None
        limit = threading.Timer(LIMIT_SECONDS, worker.kill)
        limit.start()
        try:
            if lines.readline() != "ready\n":
                raise RuntimeError("Sidekiq did not start")
            done = list(islice(lines, early))
            later = reader.submit(list, islice(lines, jobs - early))
            _add(range(early, jobs), environment)
            done += later.result()
            with redis.Redis(*address) as client:
                left = client.llen("queue:default") + client.zcard("schedule") + client.zcard("retry")
        finally:
            limit.cancel()
            worker.kill()
        done += lines
    if left or sorted(map(int, done)) != list(range(jobs)):
        raise RuntimeError(f"of {jobs} jobs, {len(set(done))} were done, in {len(done)} runs, and {left} are left")
