"""Sends the cases of `server_cases.toml` to a node and to Valkey, and compares the transcripts.

A transcript has one line for each reply, for example `CLIENT GETNAME -> $me`. `server_reasons.toml` has the differences
that are accepted.
"""

from __future__ import annotations

import re
import shlex
import tomllib
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from functools import cache
from itertools import product
from pathlib import Path
from typing import Any

from elastickv.redis_api.codecs.resp import encode_command
from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.table.registry import Command
from tests.conformance.server_replies import Reply, normalised, parse
from tests.kit.clients.examples import all_commands, reference_of
from tests.kit.clients.resp import words
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.eventually import wait_until
from tests.kit.references.redis_server import Server

Address = tuple[int, str]
"""The port and the host."""
Call = tuple[str, ...]

CONTEXTS = ("alone", "MULTI", "script")
_GROUPS = {"connection", "server", "cluster", "pubsub", "scripting", "transactions"}
_LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"
_SCRIPT = "redis.setresp(%d) return redis.pcall(unpack(ARGV))"
_SAVING = re.compile(rb"(in_progress|scheduled):1")
_NOT_ONE_REPLY = re.compile(r"subscribe|client\|(reply|kill)|quit|monitor")


@dataclass(frozen=True)
class Case:
    calls: tuple[Call, ...]
    cleanup: tuple[Call, ...] = ()
    contexts: tuple[str, ...] = CONTEXTS


def compared_commands() -> list[Command]:
    return [
        command
        for command in all_commands()
        if (command.group in _GROUPS or command.name in ("wait", "waitaof")) and reference_of(command) is Server.VALKEY
    ]


def name_of(call: Call) -> str:
    command = COMMANDS.find(words(*call))
    return command.name if command else ""


def _toml(name: str) -> dict[str, Any]:
    return tomllib.loads(Path(__file__).with_name(name).read_text(encoding="utf-8"))


def _calls(line: str) -> tuple[Call, ...]:
    return tuple(tuple(shlex.split(one)) for one in line.split(" ; ") if one)


def _choices(line: str) -> Iterator[str]:
    parts = re.split(r"(?<!\S)<((?:'[^']*'|[^'>])*)>", line)
    choices = [re.findall(r"((?:'[^']*'|[^'|])*)\|", part + "|") if at % 2 else [part] for at, part in enumerate(parts)]
    return map("".join, product(*choices))


@cache
def written_cases() -> list[Case]:
    return [
        Case(_calls(chosen), _calls(table.get("cleanup", "")), tuple(table.get("contexts", CONTEXTS)))
        for table in _toml("server_cases.toml").values()
        for line in table["lines"].splitlines()
        for chosen in _choices(line)
    ]


def wrong_numbers_of_arguments() -> Iterator[Case]:
    containers = [command for command in COMMANDS.values() if command.subcommands and command.group in _GROUPS]
    for command in (*compared_commands(), *containers):
        name = command.name.upper().split("|")
        for length in (abs(command.arity) - 1, command.arity + 1):
            if length >= len(name):
                yield Case(((*name, *["x"] * (length - len(name))),))


def _replies(wire: bytes) -> Iterator[Reply]:
    at = 0
    while at < len(wire):
        reply, at = parse(wire, at)
        yield reply


@dataclass(frozen=True)
class Way:
    """How the calls of a case are sent."""

    place: str
    context: str
    protocol: int
    lower_case: bool

    def transcript(self, address: Address, case: Case) -> str:
        with closing(BlockingClient(*address)) as client:
            greeting = client.many([words("HELLO", self.protocol), words("CLIENT", "INFO")])[1].decode()
            id, own_address = re.search(r"id=(\d+) addr=(\S+)", greeting).groups()
            sent = [
                words(*(self._spelled(word).format(id=id, address=own_address, library=_LIBRARY) for word in call))
                for call in case.calls
            ]
            answered = self._assigned(case.calls, list(_replies(self._send(client, case.calls, sent))))
        return "\n".join(f"{' '.join(call)} -> {normalised(name_of(call), reply)!r}" for call, reply in answered)

    def _spelled(self, word: str) -> str:
        return word.lower() if self.lower_case and word.isupper() else word

    def _send(self, client: BlockingClient, calls: tuple[Call, ...], sent: list[list[bytes]]) -> bytes:
        if self.context == "script":
            return b"".join(client.many([[*words("EVAL", _SCRIPT % self.protocol, 0), *argv] for argv in sent]))
        if self.context == "MULTI":
            sent = [[b"MULTI"], *sent, [b"EXEC"]]
        if any(_NOT_ONE_REPLY.search(name_of(call)) for call in calls):
            return client.exchange(b"".join(map(encode_command, [*sent, [b"RESET"], [b"QUIT"]])), until=b"the end")
        # After a command has waited, Valkey 9.1.0 may leave the rest of a pipeline unanswered.
        return b"".join(client.one(*argv) for argv in sent)

    def _assigned(self, calls: tuple[Call, ...], replies: list[Reply]) -> list[tuple[Call, Reply]]:
        """Return each reply with its call. The reply of EXEC becomes its length, followed by its elements."""
        if self.context == "MULTI":
            at = len(calls) + 1
            calls = (("MULTI",), *calls, ("EXEC",), *calls)
            if at < len(replies) and not isinstance(elements := replies[at].value, str):
                replies[at : at + 1] = [Reply(replies[at].mark, str(len(elements))), *elements]
        return list(zip([*calls, *[("then",)] * len(replies)], replies, strict=False))


@dataclass(frozen=True)
class Reason:
    """An entry of `server_reasons.toml`."""

    documented: str
    where: str = ""
    valkey: str = ""
    here: str = ""


@cache
def reasons() -> list[Reason]:
    return [Reason(**one) for one in _toml("server_reasons.toml")["difference"]]


class Comparison:
    def __init__(self) -> None:
        self.differences: list[str] = []
        """Those without a reason."""
        self.used: set[Reason] = set()

    def add(self, title: str, ours: str, theirs: str) -> None:
        applying = [one for one in reasons() if ours != theirs and re.search(one.where, title)]
        for reason in applying:
            if reason.valkey:
                before, theirs = theirs, re.sub(reason.valkey, reason.here, theirs, flags=re.MULTILINE)
                self.used.update([reason] if before != theirs else [])
        if ours == theirs:
            return
        accepting = [one for one in applying if not one.valkey and re.search(one.here, ours, re.MULTILINE)]
        self.used.update(accepting)
        if not accepting:
            self.differences.append(f"{title}\nwe have\n{ours}\nValkey has\n{theirs}\n")

    def play(self, ours: Address, theirs: Address, way: Way) -> None:
        with closing(BlockingClient(*ours)) as our_admin, closing(BlockingClient(*theirs)) as their_admin:
            # One table has the numbers of arguments, so one spelling is enough for these.
            for case in (*written_cases(), *([] if way.lower_case else wrong_numbers_of_arguments())):
                if way.context in case.contexts:
                    title = f"{way.place}, {way.context}: {' ; '.join(map(' '.join, case.calls))}"
                    self.add(title, way.transcript(ours, case), way.transcript(theirs, case))
                    _clean_up(our_admin, case)
                    _clean_up(their_admin, case)


def _clean_up(admin: BlockingClient, case: Case) -> None:
    for reply in admin.many([words(*call) for call in case.cleanup]):
        assert not reply.startswith(b"-"), (case, reply)
    if name_of(case.calls[0]) in ("bgsave", "bgrewriteaof"):
        admin.one("BGSAVE", "CANCEL")  # INFO does not show that Valkey has scheduled one
        wait_until(lambda: not _SAVING.search(admin.one("INFO", "persistence")), "the snapshot is complete")
