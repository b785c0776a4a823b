"""The cases of the Redis commands: their examples, those of `redis_calls`, and some that need code."""

from __future__ import annotations

import random
import re
import socket
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from functools import partial
from math import isqrt
from typing import Any

import hiredis

from elastickv.redis_api.codecs.resp import encode_command
from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.table.documentation import documentation_of
from elastickv.redis_api.table.registry import Flag
from elastickv.redis_api.values.kinds import KINDS
from tests.bench.growth import redis_calls
from tests.bench.growth.cases import Case, Growth, Refused, Work
from tests.bench.growth.servers import Target
from tests.kit.clients.examples import all_commands, calls, examples, keys_in, large_keys, reference_of
from tests.kit.clients.resp import Word, words

REPEATS = 20
Words = Sequence[Word]
_CONSTANT_TERMS = re.compile(r"O\((1|log N|log\(N\))\)")
_Case = partial(Case, beyond_thresholds=5)


class Client:
    """Closes its connection when it is no longer used."""

    def __init__(self, target: Target) -> None:
        self.socket = socket.create_connection((target.host, target.redis_port), timeout=600)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._reader = hiredis.Reader()

    def __del__(self) -> None:
        self.socket.close()

    def send(self, *commands: Words, errors: bool = False) -> Any:
        """Return the last reply."""
        self.socket.sendall(b"".join(encode_command(words(*command)) for command in commands))
        reply = None
        for _ in range(sum(len(one) - 1 if str(one[0]).endswith("SUBSCRIBE") else 1 for one in commands)):
            reply = self._reply()
            if isinstance(reply, hiredis.ReplyError) and not errors:
                raise Refused(reply)
        return reply

    def _reply(self) -> Any:
        """Skips invalidations."""
        while True:
            reply = self._reader.gets()
            if reply is False:
                if not (data := self.socket.recv(1 << 20)):
                    raise Refused("the connection was closed")
                self._reader.feed(data)
            elif not (isinstance(reply, list) and reply[:1] == [b"invalidate"]):
                return reply

    def work(self, requests: Sequence[Sequence[Words]], *, errors: bool = False) -> Work:
        self.send(["PING"])  # the server has accepted the connection

        def work() -> int:
            for commands in requests:
                self.send(*commands, errors=errors)
            return len(requests)

        return work


def _load(target: Target, size: int, keys: set[str]) -> Client:
    client = Client(target)
    if target.holds != (size, keys):
        client.send(["FLUSHALL"], ["FUNCTION", "FLUSH"])
        for key in sorted(keys):
            client.send(*large_keys(size)[key])
        target.settle()
        target.holds = size, keys
    return client


def name_of(command: Words) -> str:
    found = COMMANDS.find(words(*command[:2]))
    assert found is not None, command
    return found.name


def has_reference(name: str) -> bool:
    return reference_of(COMMANDS.named(name.encode())) is not None


def _prepare(line: str, repeats: int, target: Target, size: int, *, errors: bool = False) -> Work:
    before, _, measured = line.rpartition(" => ")
    node = Client(target).send(["CLUSTER", "MYID"]).decode() if "{node}" in measured else ""
    requests = [calls(measured, size, number + 1, node=node) for number in range(repeats)]
    client = _load(target, size, keys_in(requests[0]))
    if before:
        target.holds = None
        deleted = "[{j}-1]*{n-50}" if before.startswith("X") else "[m{j}]*{n-50}"
        client.send(*calls(before.replace("...", deleted), size, 0))
        if "..." not in before:
            target.settle()
        elif repeats > 1:
            client.send(*requests[0])
    return client.work(requests, errors=errors)


def _case(
    name: str, line: str, notes: Collection[str] = (), growth: Growth = Growth.CONSTANT, repeats: int = REPEATS
) -> Case:
    group = COMMANDS.named(name.encode()).group
    if "linear" in notes:
        growth, repeats = Growth.LINEAR, 3 if group == "cluster" else 1
    prepare = partial(_prepare, line, 1 if "once" in notes else repeats, errors="may fail" in notes)
    compared = group not in ("cluster", "sentinel") and "no reference" not in notes and has_reference(name)
    return _Case(
        name, line, growth, prepare, compared=compared, flags=("--redisClusterEnabled",) * (group == "cluster")
    )


def _from_lines(lines: str, *notes: str) -> list[Case]:
    return [_case(name_of(line.rpartition(" => ")[2].split()), line, notes) for line in lines.strip().splitlines()]


def _large_cases() -> Iterator[Case]:
    own = {"lcs", "function|load", "object|freq", "object|idletime"}
    for example in examples("large"):
        name, before = example.command.name, []
        grows = "O(" in _CONSTANT_TERMS.sub("", documentation_of(example.command).complexity)
        for text in example.text.split(" ; "):
            call = calls(text, 1000)[0]
            if name_of(call) != name:
                before.append(text)
            elif name not in own and call.count("PERSIST") <= 1:
                growth = Growth.LINEAR if grows or len(call) > 100 or name in _LINEAR_IN_THE_REPLY else Growth.CONSTANT
                repeats = 3 if example.command.flags & Flag.READONLY else 1
                title = "large: " + " ".join(word[:20] for word in call[:9]) + (" ..." if len(call) > 9 else "")
                yield replace(_case(name, f"{' ; '.join(before)} => {text}", (), growth, repeats), title=title)


_LINEAR_IN_THE_REPLY = {"get", "getdel", "getex", "getset", "eval_ro", "xautoclaim"}
"""Their documentation does not count the size of the reply."""


def _restore(key: str, target: Target, size: int) -> Work:
    client = _load(target, size, {key})
    return client.work([[["RESTORE", "new", 0, client.send(["DUMP", key])]]])


def _restore_functions(target: Target, size: int) -> Work:
    client = _load(target, size, {"*"})
    target.holds = None  # the next attempt must not find the library
    payload = client.send(*calls("FUNCTION LOAD {library} ; FUNCTION DUMP", size))
    return client.work([[["FUNCTION", "RESTORE", payload, "REPLACE"]]] * REPEATS)


def _lcs(option: str, target: Target, size: int) -> Work:
    """The product of the lengths grows with the size."""
    client = _load(target, size, set())
    target.holds, half = None, 10 * isqrt(size)
    client.send(["MSET", "a", "ab" * half, "b", "ba" * half])
    return client.work([[["LCS", "a", "b", option]]])


def _lua(script: str, target: Target, size: int) -> Work:
    client = _load(target, size, set())
    client.send(["EVAL", script, 0, 1])
    return client.work([[["EVAL", script, 0, size]]])


def _sync(target: Target, size: int) -> Work:
    client = _load(target, size, {"*"})

    def work() -> int:
        client.socket.sendall(b"SYNC\r\n")
        with client.socket.makefile("rb") as file:
            header = next(line for line in file if line.strip())
            if not header.startswith(b"$"):
                raise Refused(header)
            file.read(int(header[1:]))
        return 1

    return work


def _one_deadline(target: Target, size: int, margin: float = 2) -> Work:
    """The work begins at the deadline, and ends when all keys are deleted."""
    client = _load(target, size, set())
    target.holds, began = None, time.time()
    for start in range(0, size, 1000):
        client.send(*(["SET", f"m{number}", "x", "EX", 3600] for number in range(start, start + 1000)))
    deadline = time.time() + margin * (time.time() - began) + 0.2
    for start in range(0, size, 1000):
        client.send(*(["PEXPIREAT", f"m{number}", int(deadline * 1000)] for number in range(start, start + 1000)))
    target.settle()
    seconds_left = deadline - time.time()
    if seconds_left < 0:  # keys have expired before the measurement
        return _one_deadline(target, size, 2 * margin)
    time.sleep(seconds_left)

    def work() -> int:
        while client.send(["RANDOMKEY"], ["DBSIZE"]):
            time.sleep(0.1)
        return 1

    return work


def _at_the_limit(fill: Callable[[int], Iterator[Words]], call: Words, target: Target, size: int) -> Work:
    client = Client(target)
    if target.holds != (size, fill):
        _load(target, size, set())
        for command in fill(size):
            client.send(command)
        target.settle()
        target.holds = size, fill
    value = _text(size * 1000) if "VALUE" in call else b""
    return client.work([[[value if word == "VALUE" else word for word in call]]])


def _text(size: int) -> bytes:
    return random.Random(size).randbytes(size // 2).hex().encode()


def _huge_string(kilobytes: int) -> Iterator[Words]:
    yield ["SET", "huge", _text(kilobytes * 1000)]


def _huge_list(kilobytes: int) -> Iterator[Words]:
    for _ in range(kilobytes // 1000):
        yield ["RPUSH", "huge", *[_text(1000)] * 1000]


def _megabytes(template: str, kilobytes: int) -> Iterator[Words]:
    for number in range(kilobytes // 1000):
        yield [*template.format(number).split(), _text(1_000_000)]


def _coded_cases() -> Iterator[Case]:
    linear = partial(_Case, growth=Growth.LINEAR, compared=True)
    for type, kind in KINDS.items():
        key, compared = type.name.lower(), has_reference(kind.add_command.decode())
        yield linear("restore", f"RESTORE of the {key}", prepare=partial(_restore, key), compared=compared)
    yield Case("function|restore", "FUNCTION RESTORE", Growth.CONSTANT, _restore_functions, compared=True)
    for option in ("LEN", "IDX"):
        yield linear("lcs", f"LCS a b {option}", prepare=partial(_lcs, option))
    for library, script in redis_calls.LUA.items():
        yield linear("eval", f"EVAL with {library}", prepare=partial(_lua, script))
    yield Case("sync", "SYNC", Growth.LINEAR, _sync)
    linear = partial(linear, beyond_thresholds=0)
    yield linear("randomkey", "RANDOMKEY while 100,000 keys expire at once", prepare=_one_deadline, size=10_000)
    for fill, kilobytes, what, texts in (
        (_huge_string, 3000, "string of 30 MB", ("GET huge", "DUMP huge", "BITCOUNT huge", "SET huge VALUE")),
        (_huge_list, 20_000, "list of 200 MB", ("DUMP huge", "LRANGE huge 0 -1", "LPOS huge x", "DEL huge")),
        (partial(_megabytes, "RPUSH huge"), 10_000, "list of 100 times 1 MB", ("DUMP huge", "LRANGE huge 0 -1")),
        (partial(_megabytes, "HSET huge {}"), 10_000, "hash of 100 times 1 MB", ("HGETALL huge",)),
        (partial(_megabytes, "XADD huge * f"), 10_000, "stream of 100 times 1 MB", ("XRANGE huge - +",)),
    ):
        for call in map(str.split, texts):
            prepare = partial(_at_the_limit, fill, call)
            yield linear(name_of(call), f"{' '.join(call)}, a {what}", prepare=prepare, size=kilobytes)


def cases() -> list[Case]:
    helps = [one for one in all_commands() if one.name.endswith("|help") and not one.refusal]
    # Those with notes come last, because some leave work for the background.
    small = sorted(examples("example"), key=lambda one: len(one.notes - {"Redis 8", "varies"}))
    return [
        *(_case(one.name, one.name.upper().replace("|", " ")) for one in helps),
        *_from_lines(redis_calls.BEHIND_DELETIONS),
        *_from_lines(redis_calls.FIRST_BEHIND_DELETIONS, "linear", "no reference"),
        *(_case(one.command.name, one.text, one.notes) for one in small),
        *_large_cases(),
        *_coded_cases(),
    ]
