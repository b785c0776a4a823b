"""The cases whose titles begin with "many:": such examples, `many_calls`, and a full table of tracked keys."""

from __future__ import annotations

import time
from collections.abc import Iterator
from functools import partial

from elastickv.redis_api.codecs.resp import encode_command
from tests.bench.growth import many_calls
from tests.bench.growth.cases import Case, Growth, Refused, Work
from tests.bench.growth.redis_cases import REPEATS, Client, has_reference, name_of
from tests.bench.growth.servers import Target
from tests.kit.clients.examples import examples
from tests.kit.clients.repetition import expand
from tests.kit.clients.resp import words

CLIENTS = 90
"""Ten times as many are within the usual limit of 1,024 open files."""


def _connect(target: Target) -> Client:
    client = Client(target)
    client.send(["HELLO", 3])
    return client


def _wait_for(client: Client, field: str, number: int) -> None:
    end = time.monotonic() + 60
    while f"\n{field}:{number}\r".encode() not in client.send(["INFO", "clients"]):
        if time.monotonic() > end:
            raise Refused(f"{field} has not become {number}")
        time.sleep(0.01)


def _emptied(target: Target) -> Client:
    """Remove what the case before has left."""
    client, target.holds = _connect(target), None
    client.send(
        ["ACL", "DELUSER", "u", *(name for name in client.send(["ACL", "USERS"]) if name != b"default")],
        ["CONFIG", "SET", "notify-keyspace-events", ""],
        *expand("CONFIG SET tracking-table-max-keys 1000000 ; FLUSHALL ; FUNCTION FLUSH ; SCRIPT FLUSH", 0),
    )
    _wait_for(client, "blocked_clients", 0)
    return client


def _prepare(line: str, repeats: int, errors: bool, target: Target, size: int) -> Work:
    before, _, measured = line.rpartition(" => ")
    client = _emptied(target)
    others = [_connect(target) for _ in range(size if "each:" in before else 1)]
    for part in filter(None, before.split(" ; ")):
        text = part.removeprefix("each: ").removeprefix("other: ")
        blocks = text.startswith(("BLPOP", "BZPOPMIN", "XREAD BLOCK"))
        for number, sender in enumerate([client] if text == part else others):
            commands = expand(text, size, number)
            if blocks:
                sender.socket.sendall(encode_command(words(*commands[0])))
            else:
                sender.send(*commands)
        if blocks:
            _wait_for(client, "blocked_clients", len(others))
    target.settle()
    work = client.work([expand(measured, size, number) for number in range(repeats)], errors=errors)
    return lambda _connected=others: work()


def _from_lines(lines: str, growth: Growth, *, repeats: int = 1, errors: bool = False, **more: int) -> Iterator[Case]:
    for line in lines.strip().splitlines():
        name = name_of(expand(line.rpartition(" => ")[2], 1)[-1])
        prepare = partial(_prepare, line, repeats, errors)
        yield Case(name, f"many: {line}", growth, prepare, compared=has_reference(name), **more)


def _full_table(keys: int, target: Target, size: int) -> Work:
    """An eighth of the keys have been replaced already, because removed keys can slow down a table."""
    client = _emptied(target)
    client.send(["CONFIG", "SET", "tracking-table-max-keys", size], ["CLIENT", "TRACKING", "ON"])
    for first in range(0, size + size // 8, 1000):
        client.send(["MGET", *range(first, first + 1000)])
    target.settle()
    read = "GET new:{i}" if keys == 1 else "MGET [new:{i}:{j}]"
    return client.work([expand(read, keys, number) for number in range(1000)])


def cases() -> list[Case]:
    publish = partial(
        _prepare, "other: PSUBSCRIBE [tenant:{j}:*:changed] => PUBLISH tenant:{i}:a:changed x", 200, False
    )
    strict = partial(Case, growth=Growth.CONSTANT, compared=True, times_the_reference=10)
    arguments = many_calls.ARGUMENTS + "\n".join(one.text for one in examples("many"))
    return [
        strict("publish", "many: PUBLISH with 10,000 patterns", prepare=publish),
        strict("get", "many: GET with a full tracking table", prepare=partial(_full_table, 1), size=100_000),
        strict(
            "mget", "many: MGET of 100 keys with a full tracking table", prepare=partial(_full_table, 100), size=100_000
        ),
        *_from_lines(many_calls.BESIDE_STATE, Growth.CONSTANT, repeats=REPEATS),
        *_from_lines(many_calls.BESIDE_CLIENTS, Growth.CONSTANT, repeats=REPEATS, size=CLIENTS),
        *_from_lines(many_calls.OF_ALL_CLIENTS, Growth.LINEAR, size=CLIENTS),
        *_from_lines(arguments, Growth.LINEAR, beyond_thresholds=3),
        *_from_lines(many_calls.REFUSED, Growth.LINEAR, errors=True),
        *_from_lines(many_calls.SMALL_DUMPS, Growth.LINEAR, repeats=REPEATS, size=50),
    ]
