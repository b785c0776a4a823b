"""Fills a cluster with large values, keeps overwriting them whatever fails, and then checks every value.

    python -m tests.kit.clients.large_values fill|expire HOSTS DIRECTORY MEGABYTES
    python -m tests.kit.clients.large_values write|check HOSTS DIRECTORY MEGABYTES

HOSTS are separated by commas. `fill` writes MEGABYTES in random order, and a fifth more that `expire` deletes. `write`
ends when the file DIRECTORY/stop exists, and then writes DIRECTORY/versions.json. `check` fails if a key lacks its last
acknowledged value, unless a write with an unknown outcome has replaced it. The environment is that of `every_type`.
"""

import json
import os
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import count, cycle
from pathlib import Path

import redis

MEAN_BYTES = 16_000
BATCH = 20
WRITES_PER_SECOND = 100
MOST_SECONDS = 4 * 3600


def value_of(number, version):
    """Nothing can compress it."""
    size = random.Random(number).randrange(2000, 2 * MEAN_BYTES - 2000)
    return random.Random(f"{number} {version}").randbytes(size)


def connect(host):
    return redis.Redis(
        host, password=os.environ["REDISCLI_AUTH"], socket_timeout=30, socket_connect_timeout=2, retry=None
    )


def batches(numbers):
    return (numbers[start : start + BATCH] for start in range(0, len(numbers), BATCH))


def surplus(keys):
    return range(keys, keys + keys // 5)


def fill(hosts, _directory, keys):
    store, numbers = connect(hosts[0]), [*range(keys), *surplus(keys)]
    random.Random(0).shuffle(numbers)
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda batch: store.mset({f"large:{n}": value_of(n, 0) for n in batch}), batches(numbers)))


def expire(hosts, _directory, keys):
    store = connect(hosts[0])
    for batch in batches(surplus(keys)):
        store.delete(*(f"large:{number}" for number in batch))


def write(hosts, directory, keys):
    stores, acknowledged, unknown, writes = cycle(map(connect, hosts)), {}, {}, 0
    store, began = next(stores), time.monotonic()
    for version in count(1):
        if (directory / "stop").exists() or not directory.exists() or time.monotonic() > began + MOST_SECONDS:
            break
        sent_at, batch = time.monotonic(), random.sample(range(keys), BATCH // 4)
        try:
            store.mset({f"large:{number}": value_of(number, version) for number in batch})
        except redis.RedisError:
            for number in batch:
                unknown.setdefault(number, []).append(version)
            store = next(stores)
            time.sleep(0.5)
        else:
            acknowledged |= dict.fromkeys(batch, version)
            writes += len(batch)
        time.sleep(max(sent_at + len(batch) / WRITES_PER_SECOND - time.monotonic(), 0))
    written = {"acknowledged": acknowledged, "unknown": unknown, "writes": writes, "seconds": time.monotonic() - began}
    (directory / "versions.new").write_text(json.dumps(written))
    (directory / "versions.new").rename(directory / "versions.json")


def check(hosts, directory, keys):
    store, written = connect(hosts[0]), json.loads((directory / "versions.json").read_text())
    assert written["writes"] > written["seconds"], "the client has hardly written"
    wrong, size = [], 0
    for batch in batches(range(keys)):
        for number, value in zip(batch, store.mget(f"large:{number}" for number in batch), strict=True):
            versions = [written["acknowledged"].get(str(number), 0), *written["unknown"].get(str(number), ())]
            size += len(value or b"")
            if not any(value == value_of(number, version) for version in versions):
                wrong.append(number)
    assert not wrong, f"{len(wrong)} keys lack their last acknowledged value, such as large:{wrong[0]}"
    print(f"{size / 1e6:,.0f} MB are right after {written['writes']:,} writes in {written['seconds']:,.0f} s")


if __name__ == "__main__":
    action = {"fill": fill, "expire": expire, "write": write, "check": check}[sys.argv[1]]
    action(sys.argv[2].split(","), Path(sys.argv[3]), int(sys.argv[4]) * 1_000_000 // MEAN_BYTES)
