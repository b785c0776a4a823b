"""Writes until a disaster, and finds out later how many of the acknowledged writes it has cost.

    python -m tests.kit.clients.last_writes write 10.213.69.21 FILE -- docker kill ...
    python -m tests.kit.clients.last_writes check 10.213.69.11 FILE SECONDS

`write` runs the command after ten seconds, and ends at the first error. `check` fails if a missing write was
acknowledged more than SECONDS before the last one; with 0, if any is missing. The environment is that of `every_type`.
"""

import json
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import redis

from tests.kit.clients.every_type import clients_of_environment


def write(store, file, command):
    began, times, disaster = time.time(), [], None
    key = f"last writes:{began}"
    with suppress(redis.RedisError):
        while time.time() < began + 120:
            store.sadd(key, len(times))
            times.append(time.time())
            if disaster is None and times[-1] > began + 10:
                disaster = subprocess.Popen(command, stdout=subprocess.DEVNULL)
            time.sleep(0.01)
    assert disaster is not None, "the writes have failed before the disaster"
    assert disaster.wait() == 0
    assert times[-1] < began + 119, "the writes have not failed"
    file.write_text(json.dumps({"key": key, "times": times}))
    return 0


def check(store, file, seconds):
    written = json.loads(file.read_text())
    present, times = set(map(int, store.smembers(written["key"]))), written["times"]
    missing = [at for number, at in enumerate(times) if number not in present]
    span = times[-1] - min(missing, default=times[-1])
    print(f"{len(missing)} of {len(times)} writes are missing" + (f", of the last {span:.1f} s" if missing else ""))
    return int(bool(missing) and span >= seconds)


def main(action, host, file, *more):
    store = clients_of_environment(host)[0]
    return write(store, Path(file), more[1:]) if action == "write" else check(store, Path(file), float(more[0]))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
