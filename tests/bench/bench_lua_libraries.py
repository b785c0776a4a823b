"""Compares the CPU time of calls of Lua's libraries in scripts with that in Valkey, where they are written in C.

    python -m tests.bench.bench_lua_libraries [ROUNDS]

Prints the medians of microseconds per call, and of their ratio in each round.
"""

from __future__ import annotations

import sys
from statistics import median

import orjson

from tests.kit.clients.direct_client import DirectClient
from tests.kit.references.redis_server import running_redis_server

JOB = {"id": 12345, "name": "somebody", "tags": ["a", "b"], "at": {"x": 1.5, "y": [1, 2, 3]}, "text": "x" * 90}
DOCUMENTS = [orjson.dumps(JOB), orjson.dumps([JOB] * 100), orjson.dumps({"data": orjson.dumps(JOB).decode()})]
START = """
local small, large, escaped = cjson.decode(ARGV[1]), cjson.decode(ARGV[2]), cjson.decode(ARGV[3])
local packed, record, double = cmsgpack.pack(small), struct.pack('>I4I2Bl', 1, 2, 3, -4), struct.pack('dc0', 0.1, 'ab')
"""
CASES = {
    "bit.band(i, 255)": 5000,
    "bit.bxor(i * 40503, 0x5bd1e995)": 5000,
    "bit.bor(i, 0x100, 0x10000)": 5000,
    "bit.lshift(i, 5)": 5000,
    "bit.tobit(i)": 5000,
    "bit.tohex(i)": 5000,
    "struct.pack('>I4I2Bl', i, 2, 3, -4)": 2000,
    "struct.unpack('>I4I2Bl', record)": 2000,
    "struct.pack('dLc0', i + 0.5, 2, 'ab')": 2000,
    "struct.unpack('dc2', double)": 2000,
    "cmsgpack.pack(small)": 500,
    "cmsgpack.unpack(packed)": 500,
    "cjson.encode(small)": 500,
    "cjson.decode(ARGV[1])": 500,
    "cjson.encode(large)": 10,
    "cjson.decode(ARGV[2])": 10,
    "cjson.encode(escaped)": 500,
    "cjson.decode(ARGV[3])": 500,
}
"""The calls, and how often a script repeats each."""


def main() -> None:
    rounds = int(sys.argv[1]) if len(sys.argv) > 1 else 10
    ours = DirectClient.alone()
    with running_redis_server() as reference, reference.client() as theirs:
        print(f"{'':40}{'Elastickv':>10}{'Valkey':>8}{'times':>7}")
        for call, count in CASES.items():
            # os.clock is the CPU time of the process.
            script = f"{START} local t = os.clock() for i = 1, {count} do {call} end return (os.clock() - t) * 1e9"
            times = [(ours.eval(script, *DOCUMENTS), theirs.eval(script, 0, *DOCUMENTS)) for _ in range(rounds)]
            here, there = (median(column) / count / 1000 for column in zip(*times, strict=True))
            print(f"{call:40}{here:10.2f}{there:8.2f}{median(one / other for one, other in times):7.1f}")


if __name__ == "__main__":
    main()
