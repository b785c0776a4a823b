"""Random scripts have the same replies as in Valkey (see `script_commands`).

To run it for a longer time: python -m tests.conformance.test_scripts_differential SECONDS [SEED]
"""

import re
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from random import Random

import pytest

from tests.conformance.differential import Rules, close_enough
from tests.conformance.least_thresholds import NODES, running_least_cluster
from tests.conformance.script_commands import Asked, play
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.references.redis_server import Server, running_redis_server
from tests.kit.soak import thorough

RULES = Rules(Server.VALKEY)


@pytest.fixture(scope="module")
def theirs() -> Iterator[BlockingClient]:
    with running_redis_server() as server:
        connection = BlockingClient(server.port)
        yield connection
        connection.close()


def as_in_valkey(wire: bytes) -> bytes:
    """Errors of scripts have the texts of Redis here, with the hash of the script."""
    wire = re.sub(rb"script: [0-9a-f]{40}, on ", b"script: on ", wire)
    return wire.replace(b"$58\r\nERR Wrong", b"$52\r\nERR Wrong").replace(b"calling Redis command", b"calling command")


def same(asked: Asked, ours: bytes, theirs: bytes) -> bool:
    ours = as_in_valkey(ours)
    if ours == theirs or (b"ERR Unknown Redis command" in ours and b"ERR unknown subcommand" in theirs):
        return True
    if asked.inner is None or not asked.inner:
        return False
    if RULES.excused(asked.inner, ours, theirs):
        return True
    mine, reference = (RULES.normalised(asked.inner, wire, floats=True) for wire in (ours, theirs))
    return mine == reference or close_enough(asked.inner, mine, reference)


def direct(protocol: int) -> Callable[[list[bytes]], bytes]:
    ours = DirectClient.alone()
    ours.call.protocol = protocol
    ours.store.view.now_ms = time.time_ns() // 1_000_000
    return ours.encoded


def difference(
    theirs: BlockingClient, plan: list[Asked], protocol: int, ask: Callable[[list[bytes]], bytes] | None = None
) -> str:
    """Describe the first reply that differs. Returns "" if all are equal."""
    ask = ask or direct(protocol)
    theirs.many([[b"HELLO", b"%d" % protocol], [b"FLUSHALL"], [b"SCRIPT", b"FLUSH"]])
    for asked, their_wire in zip(plan, theirs.many([asked.argv for asked in plan]), strict=True):
        our_wire = ask(asked.argv)
        if not same(asked, our_wire, their_wire):
            return f"RESP{protocol} {asked.argv!r}\n  ours:   {our_wire!r}\n  theirs: {their_wire!r}"
    return ""


@pytest.mark.parametrize("seed", range(12))
def test_random_scripts(theirs: BlockingClient, seed: int) -> None:
    assert difference(theirs, play(Random(seed), 150), 2 + seed % 2) == ""


@pytest.mark.parametrize("role", NODES)
@pytest.mark.parametrize("seed", range(thorough(6, otherwise=2)))
def test_with_the_least_thresholds(theirs: BlockingClient, seed: int, role: str) -> None:
    protocol = 2 + seed % 2
    with running_least_cluster(role) as ports, closing(BlockingClient(ports.redis)) as ours:
        ours.one("HELLO", protocol)
        assert difference(theirs, play(Random(seed), 150), protocol, lambda argv: ours.one(*argv)) == ""


def main() -> int:
    seconds, seed = float(sys.argv[1]), int(sys.argv[2]) if len(sys.argv) > 2 else time.time_ns() % 10**9
    ends_at = time.monotonic() + seconds
    scripts = found = 0
    with running_redis_server() as server:
        theirs = BlockingClient(server.port)
        while time.monotonic() < ends_at and found < 20:
            plan = play(Random(seed), 150)
            shown = difference(theirs, plan, 2 + seed % 2)
            scripts += len(plan)
            if shown:
                found += 1
                sys.stdout.write(f"seed {seed}: {shown}\n")
            seed += 1
        theirs.close()
    sys.stdout.write(f"{scripts} scripts up to seed {seed}: {found} differences\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
