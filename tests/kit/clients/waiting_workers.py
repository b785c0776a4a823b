"""Lets workers wait in `BRPOP jobs 0` at an endpoint while a command causes a fault, and pushes jobs 10 s later.

    python -m tests.kit.clients.waiting_workers 10.213.71.10 -- docker network disconnect ...

The workers have the TCP keepalive that docs/endpoint.md recommends, and connect again after an error. The last line of
the output has the figures as JSON. The exit code is 1 if a job does not arrive exactly once, or if the fault has not
broken the connection of each worker. The environment is that of `every_type`.
"""

import json
import os
import subprocess
import sys
import threading
import time
from contextlib import suppress

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from tests.kit.clients.applications import KEEPALIVE, tls_files
from tests.kit.eventually import wait_until

WORKERS, JOBS, WINDOW_SECONDS = 20, 40, 10


def connect(host: str, timeout: float | None) -> redis.Redis:
    authority, certificate, key = tls_files()
    return redis.Redis(
        host,
        password=os.environ["REDISCLI_AUTH"],
        ssl=True,
        ssl_ca_certs=authority,
        ssl_certfile=certificate,
        ssl_keyfile=key,
        socket_timeout=timeout,
        socket_connect_timeout=5,
        socket_keepalive=True,
        socket_keepalive_options=KEEPALIVE,
        retry=Retry(NoBackoff(), 0),
    )


def work(host: str, arrived: list[int], disconnected: set[int]) -> None:
    """The thread ends with the program."""
    client = connect(host, None)
    while True:
        try:
            arrived.append(int(client.brpop("jobs", 0)[1]))
        except (redis.ConnectionError, redis.TimeoutError):
            disconnected.add(threading.get_ident())
            time.sleep(0.5)


def main() -> int:
    host, command = sys.argv[1], sys.argv[sys.argv.index("--") + 1 :]
    arrived: list[int] = []
    disconnected: set[int] = set()
    with connect(host, 30) as client:
        client.delete("jobs")
        for _ in range(WORKERS):
            threading.Thread(target=work, args=(host, arrived, disconnected), daemon=True).start()
        wait_until(lambda: client.info("clients")["blocked_clients"] >= WORKERS, "all workers wait")
    disconnected.clear()
    subprocess.run(command, check=True, stdin=subprocess.DEVNULL)
    time.sleep(WINDOW_SECONDS)
    with connect(host, 30) as client:
        for number in range(JOBS):
            client.lpush("jobs", number)
    with suppress(AssertionError):  # the missing jobs are counted below
        wait_until(lambda: len(arrived) >= JOBS, "all jobs arrive", timeout=20)
    print(json.dumps({"workers": WORKERS, "disconnected": len(disconnected), "pushed": JOBS, "arrived": len(arrived)}))
    return int(sorted(arrived) != list(range(JOBS)) or len(disconnected) != WORKERS)


if __name__ == "__main__":
    sys.exit(main())
