"""An attacker can choose keys that all have the same hash."""

import pytest
from xxhash import xxh3_64_digest

from tests.kit.clients.direct_client import DirectClient

START = bytes.fromhex("b8fe6c3923a44bbe")
"""Eight bytes of the public secret of XXH3. With them a factor is zero, so the other factor does not matter."""
CHOSEN = [START + b"%08d" % number + b"x" * 16 for number in range(2000)]


@pytest.mark.parametrize("fill", ["SET", "SADD", "HSET", "ZADD"])
def test_one_call_of_scan_does_not_return_them_all(fill: str) -> None:
    assert len(set(map(xxh3_64_digest, CHOSEN))) == 1
    redis = DirectClient.alone()
    for key in CHOSEN:
        match fill:
            case "SET":
                redis.run("SET", key, 1)
            case "SADD":
                redis.run("SADD", "k", key)
            case "HSET":
                redis.run("HSET", "k", key, 1)
            case _:
                redis.run("ZADD", "k", 1, key)
    scan = {"SET": ("SCAN", 0), "SADD": ("SSCAN", "k", 0), "HSET": ("HSCAN", "k", 0), "ZADD": ("ZSCAN", "k", 0)}[fill]
    reply = redis.run(*scan, "COUNT", 10)
    assert isinstance(reply, list)
    assert 0 < len(reply[1]) <= 30
