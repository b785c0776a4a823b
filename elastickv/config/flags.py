"""Declares flags as fields of settings dataclasses, and parses command lines by the rules of Go's `flag` package.

`flag()` is the only declaration of a setting. The type of the field, the flag, the environment variable, the key in a
file, `--help` and docs/flags.md all follow from it.

Existing command lines were written for Go's rules: flags have one or two dashes, `--flag value` equals `--flag=value`,
a boolean never takes the next argument, the last of repeated flags wins, and `--` or the first argument that is not a
flag ends the flags.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, fields
from pathlib import Path
from typing import Any, Literal, TypeVar

from elastickv.config.kinds import FALSE_WORDS, TRUE_WORDS, Kind
from elastickv.config.redaction import HIDDEN, may_precede_secret, path_of_secret, shown, shown_name, shown_reason

T = TypeVar("T")

ENVIRONMENT_PREFIX = "ELASTICKV_"
_NOT_SHOWN = "which is not shown because it may be a secret"


class UsageError(Exception):
    """A setting or an argument is invalid. The message is one line with the setting, its value and what to do."""


@dataclass(frozen=True, slots=True)
class Flag:
    name: str
    kind: Kind[Any]
    default: str
    """The default as an operator would write it."""
    help: str
    secret: bool
    field: str
    """The name of the dataclass field."""

    @property
    def environment(self) -> str:
        return ENVIRONMENT_PREFIX + re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", self.name).upper()

    @property
    def names_secret_file(self) -> bool:
        return bool(re.search("(Pass|Tokens?|Credentials|Key|secret)File$", self.name))

    def without_secret(self, value: T) -> T | Path:
        """Return the parsed value, unless it may be a secret that was given instead of the path of its file."""
        return path_of_secret(value) if self.names_secret_file and isinstance(value, Path) else value


def flag(name: str, kind: Kind[T], default: str, help: str, *, secret: bool = False) -> T:
    """Declare a dataclass field that the flag `name` sets. The value of a secret does not appear in repr()."""
    declared: T = field(
        default_factory=lambda: kind.parse(default),
        repr=not secret,
        metadata={"name": name, "kind": kind, "default": default, "help": help, "secret": secret},
    )
    return declared


def flags_of(section: type) -> tuple[Flag, ...]:
    """Return the flags that a settings dataclass declares, in order."""
    return tuple(Flag(**f.metadata, field=f.name) for f in fields(section) if "kind" in f.metadata)


@dataclass(frozen=True, slots=True)
class CommandLine:
    """The values of a command line as text, by flag name; `wanted` is set when it asks for the help or the version."""

    texts: Mapping[str, str]
    wanted: Literal["", "help", "version"] = ""
    operands: Sequence[str] = ()


def read_command_line(  # noqa: C901
    arguments: Sequence[str], flags: Iterable[Flag], operands: Sequence[str] = (), instead: str = "", command: str = ""
) -> CommandLine:
    """Parse a command line. It must contain an argument for each of the `operands`, before, between or after the
    flags, unless one of the flags in `instead` is set, whose names are separated by spaces. `command` is the name of
    the subcommand, which shows whether a surplus argument may be a secret."""
    known = {f.name: f for f in flags}
    texts: dict[str, str] = {}
    found: list[str] = []
    rest = list(arguments)
    last: Flag | None = None
    while rest:
        word = rest[0]
        if len(word) < 2 or word[0] != "-":
            if len(found) == len(operands):
                break
            found.append(rest.pop(0))
            continue
        del rest[0]
        if word == "--":
            missing = len(operands) - len(found)
            found, rest, last = found + rest[:missing], rest[missing:], None
            break
        name, equals, text = word[2 if word.startswith("--") else 1 :].partition("=")
        before = arguments[: -len(rest) - 1]
        if not name or name[0] == "-":
            raise UsageError(f"bad flag syntax: {HIDDEN if may_precede_secret(before[-2:]) else shown(word)}")
        if name not in known:
            if name in ("h", "help"):
                return CommandLine(texts, "help")
            if name == "version":
                return CommandLine(texts, "version")
            similar = nearest(name, known)
            if not similar and may_precede_secret(before[-2:]):
                raise UsageError(f"unknown flag{_place(last)}, {_NOT_SHOWN}; --help lists all flags")
            raise UsageError(f"unknown flag --{shown_name(name)}{similar}; --help lists all flags")
        last = known[name]
        if not equals:
            if last.kind.boolean:
                text = "true"
            elif rest:
                text = rest.pop(0)
            else:
                raise UsageError(f"--{name} needs a value: --{name} {last.kind.placeholder}")
        texts[last.name] = text
    if any(name in texts and parse_value(known[name].kind, texts[name], f"--{name}") for name in instead.split()):
        operands, rest = (), found + rest
    if rest:
        raise UsageError(_unexpected(rest[0], last, [command, *arguments[: -len(rest)], *found]))
    if len(found) < len(operands):
        raise UsageError(f"{operands[len(found)]} is missing; --help shows the arguments")
    return CommandLine(texts, operands=found)


def _place(last: Flag | None) -> str:
    return f" after --{last.name}" if last else ""


def _unexpected(word: str, last: Flag | None, before: Sequence[str]) -> str:
    if last is not None and last.kind.boolean and word.lower() in TRUE_WORDS | FALSE_WORDS:
        return f'unexpected argument "{word}"; the value of a boolean needs an equals sign: --{last.name}={word}'
    if may_precede_secret(before) or "@" in word:
        return f"unexpected argument{_place(last)}, {_NOT_SHOWN}; a value with spaces needs quotes"
    return f'unexpected argument "{shown(word)}"'


def settings_of(section: type[T], texts: Mapping[str, str], environment: Mapping[str, str]) -> T:
    """Create the settings of a subcommand. Only the address, the data directory and the files for TLS can also be
    in the environment."""
    values = {}
    for f in flags_of(section):
        is_shared = f.name in ("address", "raftDataDir") or f.name.startswith("tls")
        text, place = texts.get(f.name, f.default), f"--{f.name}"
        if is_shared and f.name not in texts and environment.get(f.environment):
            text, place = environment[f.environment], f"environment variable {f.environment}"
        values[f.field] = f.without_secret(parse_value(f.kind, text, place))
    return section(**values)


def parse_value(kind: Kind[T], text: str, name: str) -> T:
    """Parse the text of a flag or an operand. Raises UsageError."""
    try:
        return kind.parse(text)
    except ValueError as error:
        raise UsageError(f'invalid value "{shown(text)}" for {name}: {shown_reason(text, error)}') from None


def nearest(name: str, known: Iterable[str], *, prefix: str = "--") -> str:
    """Return ` (did you mean …?)` when a known name is similar, otherwise an empty string."""
    import difflib

    by_lower = {k.lower(): k for k in known}
    similar = difflib.get_close_matches(name.lower().replace("-", "").replace("_", ""), by_lower, n=1, cutoff=0.7)
    return f" (did you mean {prefix}{by_lower[similar[0]]}?)" if similar else ""
