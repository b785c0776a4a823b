"""Sidekiq: five threads add jobs one by one, and one process with ten threads does them. One job in 20 is scheduled.

It needs Debian's package ruby-sidekiq, which `make setup` does not install, because no test uses it.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import threading
from itertools import islice
from pathlib import Path

import redis

APPLICATION = Path(__file__).with_suffix(".rb")
WORKERS = 10
LIMIT_SECONDS = 300


def run(address: tuple[str, int], jobs: int) -> None:
    """Do this many jobs. Raises RuntimeError unless each was done once."""
    if not (shutil.which("sidekiq") and shutil.which("ruby")):
        raise RuntimeError("Sidekiq is not installed: apt-get install ruby-sidekiq")
    environment = {**os.environ, "REDIS_URL": f"redis://{address[0]}:{address[1]}/0"}
    command = ["sidekiq", "-e", "production", "-c", str(WORKERS), "-r", str(APPLICATION)]
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as worker:
        assert worker.stdout is not None
        limit = threading.Timer(LIMIT_SECONDS, worker.kill)
        limit.start()
        try:
            if worker.stdout.readline() != "ready\n":
                raise RuntimeError("Sidekiq did not start")
            with subprocess.Popen(["ruby", str(APPLICATION), str(jobs)], env=environment) as producer:
                watcher = threading.Thread(target=lambda: producer.wait() and worker.kill())
                watcher.start()
                done = list(islice(worker.stdout, jobs))
                if len(done) < jobs:
                    producer.kill()
                watcher.join()
            with redis.Redis(*address) as client:
                left = client.llen("queue:default") + client.zcard("schedule") + client.zcard("retry")
        finally:
            limit.cancel()
            worker.kill()
        done += worker.stdout
    if left or sorted(map(int, done)) != list(range(jobs)):
        raise RuntimeError(f"of {jobs} jobs, {len(set(done))} were done, in {len(done)} runs, and {left} are left")
