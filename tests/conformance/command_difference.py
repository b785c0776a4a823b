"""Prints how COMMAND DOCS and COMMAND INFO of this server differ from those of Valkey, with the reason for each line:

    python -m tests.conformance.command_difference

The reasons are in `command_reasons.toml`, in the error of a refused command, or in the manual (`reference_of`).
The exit status is 1 when a line has no reason, or a reason no line. Prose (summary, complexity, history) and the names
of arguments are not compared.
"""

from __future__ import annotations

import sys
import tomllib
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from elastickv.redis_api.acl.categories import all_commands
from elastickv.redis_api.commands import COMMANDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import reference_of
from tests.kit.clients.resp import decode
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.references.redis_server import Server, running_redis_server

NO_REASON: Final = "NO REASON"
NO_LINE: Final = "A REASON, BUT NO SUCH DIFFERENCE"

Facts = dict[str, list[str]]
"""What a server says about one command: the values of each aspect, in any order."""
Table = dict[str, Facts]
"""By the name of the command; that of a subcommand is "container|sub"."""


def _text(reply: object) -> Any:
    if isinstance(reply, list):
        return [_text(one) for one in reply]
    return reply.decode() if isinstance(reply, bytes) else reply


def _mapping(flat: list[Any]) -> dict[str, Any]:
    return dict(zip(flat[::2], flat[1::2], strict=True))


@dataclass(frozen=True, slots=True)
class _Argument:
    token: str
    type: str
    flags: list[str]
    parts: list[_Argument]

    @classmethod
    def of(cls, flat: list[Any]) -> _Argument:
        fields = _mapping(flat)
        parts = [cls.of(one) for one in fields.get("arguments", [])]
        return cls(fields.get("token", "").upper(), fields["type"], fields.get("flags", []), parts)

    def words(self) -> Iterator[str]:
        """The tokens, and the types of the values."""
        value = "" if self.parts or self.type == "pure-token" else self.type
        if self.token or value:
            yield f"{self.token} {value}".strip()
        for part in self.parts:
            yield from part.words()

    def __str__(self) -> str:
        parts = [str(part) for part in self.parts]
        if self.type == "oneof":
            text = f"{self.token} <{' | '.join(sorted(parts))}>".strip()
        else:
            text = f"{self.token} {' '.join(parts)}".strip() if parts else "".join(self.words())
        if "multiple" in self.flags:
            text = f"({text})..." if "multiple_token" in self.flags else f"{text}..."
        return f"[{text}]" if "optional" in self.flags else text


def _key_spec(flat: list[Any]) -> str:
    fields = _mapping(flat)
    steps = [_mapping(fields[name]) for name in ("begin_search", "find_keys")]
    return " ".join([*sorted(fields["flags"]), *(f"{one['type']}{tuple(one['spec'][1::2])}" for one in steps)])


def table(ask: Callable[[list[bytes]], bytes]) -> Table:
    """`ask` returns the reply of a server in RESP2."""
    docs = {name: _mapping(one) for name, one in _mapping(_text(decode(ask([b"COMMAND", b"DOCS"])))).items()}
    for container in list(docs.values()):
        docs |= {name: _mapping(one) for name, one in _mapping(container.get("subcommands", [])).items()}
    found: Table = {}
    for info in _text(decode(ask([b"COMMAND", b"INFO"]))):
        for name, arity, flags, first, last, step, categories, tips, specs, _ in (info, *info[9]):
            fields = docs[name]
            arguments = [_Argument.of(one) for one in fields.get("arguments", [])]
            found[name] = {
                "fields": [
                    *fields.keys() - {"arguments", "complexity", "history", "subcommands"},
                    *(["tips"] if tips else []),
                ],
                "group": [fields["group"]],
                "since": [fields.get("since", "")],
                "arity": [str(arity)],
                "flags": flags,
                "categories": categories,
                "keys": [f"{first} {last} {step}"],
                "key specs": [_key_spec(one) for one in specs],
                "arguments": [word for one in arguments for word in one.words()],
                "syntax": [" ".join(map(str, arguments))],
            }
    return found


def _without(values: Iterable[str], others: Iterable[str]) -> list[str]:
    return sorted((Counter(values) - Counter(others)).elements())


def lines(ours: Table, theirs: Table) -> Iterator[str]:
    """Describe each difference in one line."""
    never: Facts = {}
    for aspect in ("fields", "flags"):
        mine, other = ({value for facts in one.values() for value in facts[aspect]} for one in (ours, theirs))
        never[aspect] = sorted(other - mine)
        yield from (f"all commands: {aspect}: Valkey has {value}" for value in never[aspect])
    for name in sorted(ours.keys() | theirs.keys()):
        if name not in ours or name not in theirs:
            container = name.partition("|")[0]
            if name == container or (container in ours and container in theirs):
                yield f"{name}: only {'here' if name in ours else 'in Valkey'}"
            continue
        for aspect, values in ours[name].items():
            if aspect == "syntax" and sorted(ours[name]["arguments"]) != sorted(theirs[name]["arguments"]):
                continue  # the line about the arguments says it more briefly
            only = {
                "Valkey has": _without(theirs[name][aspect], [*values, *never.get(aspect, [])]),
                "we have": _without(values, theirs[name][aspect]),
            }
            if parts := [f"{who} {', '.join(what)}" for who, what in only.items() if what]:
                yield f"{name}: {aspect}: {'; '.join(parts)}"


def explained(found: Iterable[str], reasons: dict[str, str]) -> dict[str, list[str]]:
    """Group the lines by their reasons. `reasons` has the reason for each line that is expected."""
    grouped: dict[str, list[str]] = {}
    unused = dict(reasons)
    for line in found:
        grouped.setdefault(unused.pop(line, NO_REASON), []).append(line)
    return grouped | ({NO_LINE: list(unused)} if unused else {})


def difference() -> dict[str, list[str]]:
    """Return the lines of the difference from a running Valkey, by reason."""
    ours = table(DirectClient.alone().encoded)
    with running_redis_server() as server, closing(BlockingClient(server.port)) as client:
        theirs = table(lambda argv: client.one(*argv))
    listed = tomllib.loads(Path(__file__).with_name("command_reasons.toml").read_text())["difference"]
    reasons = {line: " ".join(entry["reason"].split()) for entry in listed for line in entry["lines"]}
    why = {Server.REDIS_8: "Redis 8 has these commands, and Valkey does not.", None: "These commands are our own."}
    for one in all_commands():
        if (
            not one.module
            and reference_of(one) in why
            and ("|" not in one.name or one.name.partition("|")[0] in theirs)
        ):
            reasons[f"{one.name}: only here"] = why[reference_of(one)]
    refused = {}
    for name in sorted(ours.keys() & theirs.keys()):
        command = COMMANDS.named(name.encode())
        if command is not None and command.refusal:
            refused[f"{name}: refused"] = f"The error says: {command.refusal}."
            del ours[name], theirs[name]
    return explained([*lines(ours, theirs), *refused], reasons | refused)


def main() -> int:
    grouped = difference()
    for reason, found in grouped.items():
        sys.stdout.write("\n    ".join([reason, *found]) + "\n\n")
    return 1 if grouped.keys() & {NO_REASON, NO_LINE} else 0


if __name__ == "__main__":
    sys.exit(main())
