"""Damages RDB files and DUMP payloads of real servers, and gives them to the reader of `import` and to RESTORE.

    python -m tests.bench.fuzz_rdb [--cases 20000] [--seed 1]

Checksums are repaired, so that the damage reaches the decoders. Each case must be accepted or get an error that is
meant for the user. The program prints the most CPU time and memory that one case has taken.
"""

from __future__ import annotations

import argparse
import io
import random
import tempfile
import time
import tracemalloc
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.values.records import RecordType
from elastickv.tools.migration.pieces import Pieces
from elastickv.tools.migration.rdb_file import Key, LargeKey, RdbReader
from tests.kit.clients.direct_client import DirectClient
from tests.kit.references.rdb_samples import OLD_FORMS, saved_by
from tests.kit.references.redis_server import Server

_TELLING = (b"\x00", b"\xff", b"\x7f", b"\x80\x7f\xff\xff\xff", b"\x81" + b"\xff" * 8, b"\xc3", b"\xf0\xff\xff\xff\x7f")
"""Ends, and the beginnings of huge lengths and of compressed strings."""


def damaged(rng: random.Random, data: bytes) -> bytes:
    for _ in range(rng.choice((1, 1, 1, 2, 5))):
        at = rng.randrange(len(data) + 1)
        new = rng.choice((rng.randbytes(1), rng.randbytes(1), rng.choice(_TELLING), b"", data[at // 2 :][:9]))
        data = data[:at] + new + data[at + rng.choice((0, 1, 1, len(new), len(new), 8)) :]
    return data


def read_file(data: bytes) -> str:
    try:
        for item in RdbReader(io.BytesIO(data)).items():
            key = LargeKey.of(item) if isinstance(item, Key) else item
            if isinstance(key, LargeKey) and key.type is not RecordType.STRING:
                list(Pieces(key, 32 << 20))
    except rdb.BadFormat:
        return "file: a value is damaged"
    except ValueError as error:
        if "RDB file" not in str(error) and "is not supported" not in str(error):
            raise
        return "file: refused"
    return "file: accepted"


def restore(client: DirectClient, payload: bytes) -> str:
    reply = client.reply([b"RESTORE", b"k", b"0", payload, b"REPLACE"])
    if isinstance(reply, RedisError):
        assert reply.text.startswith((b"ERR Bad data format", b"ERR the value has more than")), reply.text
        return "RESTORE: refused"
    if again := client.run("DUMP", "k"):  # what was accepted is a sound value
        client.run("RESTORE", "k", 0, again, "REPLACE")
    return "RESTORE: accepted"


def fuzz(files: list[bytes], cases: int, seed: int) -> Iterator[str]:
    """Yield the outcome of each case."""
    rng, client = random.Random(seed), DirectClient.alone()
    payloads = [item.payload for file in files for item in RdbReader(io.BytesIO(file)).items() if isinstance(item, Key)]
    payloads += OLD_FORMS
    for number in range(cases):
        if number % 4:
            payload = rng.choice(payloads)
            body = damaged(rng, payload[:-10]) or b"\x00"
            data = rdb.dump_payload(body[0], [body[1:]], rdb.version_of(payload))
        else:
            data = damaged(rng, rng.choice(files)[:-8]) + bytes(8)
        try:
            yield restore(client, data) if number % 4 else read_file(data)
        except Exception as error:
            error.add_note(f"case {number} of seed {seed}: {data!r}")
            raise


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cases", type=int, default=20_000)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        files = [saved_by(server, Path(directory), foreign=True).read_bytes() for server in Server]
    outcomes: Counter[str] = Counter()
    cases = fuzz(files, options.cases + 1, options.seed)
    next(cases)  # starts the server
    tracemalloc.start()
    seconds, started = 0.0, time.process_time()
    for outcome in cases:
        outcomes[outcome] += 1
        seconds, started = max(seconds, time.process_time() - started), time.process_time()
    for outcome, count in sorted(outcomes.items()):
        print(f"{outcome:28}{count:8}")
    print(f"at most {seconds * 1000:.0f} ms for a case, and {tracemalloc.get_traced_memory()[1] / 1e6:.1f} MB")


if __name__ == "__main__":
    main()
