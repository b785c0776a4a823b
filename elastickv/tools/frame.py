"""What all subcommands do alike: they parse their flags, show their help, and report an error in one line."""

from __future__ import annotations

import json
import signal
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Generic, TypeAlias, TypeVar

from elastickv import __version__, is_compiled
from elastickv.config import Flag, TlsClientSettings, UsageError, flags_of, read_command_line, settings_of
from elastickv.config.flags import nearest
from elastickv.config.redaction import shown
from elastickv.problems import Code, CodedError

OK, FAILED = 0, 1

Show: TypeAlias = Callable[[str], object]
"""Writes lines to standard output."""

_CONNECTION_FLAG_PREFIXES = (
    "address",
    "redisAddress",
    "raftDataDir",
    "redisUser",
    "redisRequirePassFile",
    "dynamo",
    "tls",
)
"""The prefixes of the flags that the help lists under "Connection and credentials"."""

S_co = TypeVar("S_co", covariant=True)


class Failure(Exception):
    """A subcommand has failed. The message says why."""


@dataclass(frozen=True)
class Call(Generic[S_co]):
    """One use of a subcommand."""

    settings: S_co
    operands: Sequence[str]
    given: Mapping[str, str]
    """The flags on the command line, as they were written."""
    show: Show

    def result(self, facts: object, text: str) -> None:
        """Show the facts with --json, otherwise the text."""
        self.show(json.dumps(facts, indent=2) if getattr(self.settings, "as_json", False) else text)

    def fail(self, text: str, code: Code) -> None:
        """Report an error. With --json, its code follows on stderr, because callers take all of stdout for a result."""
        to_stderr(f"elastickv: {text}")
        if getattr(self.settings, "as_json", False):
            to_stderr(json.dumps({"code": code}))

    def warn_unused(self, when: str, *names: str) -> None:
        """Warn about each of these flags that was given. The flags are not refused, because scripts may use them."""
        for name in filter(self.given.get, names):
            to_stderr(f"elastickv: warning: --{name} has no effect {when}")

    def use_credentials(self, *, again: bool = False) -> str:
        """Let all following connections use TLS, if the flags say so. Return the cluster secret, or an empty text.

        In the image, the environment always names a data directory. So it is only an error that the secret cannot be
        read if the flag was given, and the secret is not read `again`.
        """
        from elastickv.admin.client import use_tls

        assert isinstance(self.settings, TlsClientSettings)
        use_tls(self.settings)
        data_dir: Path | None = getattr(self.settings, "secret_dir", None)  # not every subcommand needs the secret
        if data_dir is None:
            return ""
        file = data_dir / "identity.json"
        try:
            return str(json.loads(file.read_text(encoding="utf-8"))["cluster_secret"])
        except (OSError, ValueError, KeyError, TypeError) as error:
            if self.given.get("raftDataDir") and not again:
                reason = error.strerror if isinstance(error, OSError) else "it has none"
                raise UsageError(f'--raftDataDir: cannot read the cluster secret from "{file}": {reason}') from None
            return ""


@dataclass(frozen=True)
class Action(Generic[S_co]):
    """What a subcommand can do, such as `add` in `elastickv member add`."""

    settings: type[S_co]
    execute: Callable[[Call[S_co]], int | None]
    """Returns the exit code, or None for success."""
    operands: Sequence[str] = ()
    instead: str = ""
    """The flags that take the place of the operands, separated by spaces."""

    def flags(self) -> tuple[list[Flag], list[Flag]]:
        """Return the flags of the action itself, and those for the connection to the cluster."""
        flags = sorted(flags_of(self.settings), key=lambda f: (f.name == "json", f.name.startswith("tls")))
        connects = issubclass(self.settings, TlsClientSettings)
        shared = [f for f in flags if connects and f.name.startswith(_CONNECTION_FLAG_PREFIXES)]
        return [f for f in flags if f not in shared], shared

    def help(self) -> str:
        from elastickv.config.reference import flag_lines

        parts = zip(("Flags", "Connection and credentials"), self.flags(), strict=True)
        return "\n".join(f"{title}:\n{flag_lines(flags)}" for title, flags in parts if flags)


@dataclass(frozen=True)
class Tool:
    """A subcommand. Most subcommands have a single action, whose name is empty."""

    name: str
    usage: str
    actions: Mapping[str, Action[Any]]
    default: str = ""
    """The action if none is named."""
    has_drafts: bool = False
    """Whether SIGTERM and SIGHUP interrupt the subcommand like Ctrl-C, so that it deletes its incomplete files."""

    def __call__(self, arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
        """Run the subcommand, and return its exit code. Raises UsageError."""
        words, name = list(arguments), self.default
        known = f"the actions of {self.name} are {', '.join(self.actions)}"
        if "" not in self.actions and words and not words[0].startswith("-"):
            name = words.pop(0)
            if name not in self.actions:
                similar = nearest(name, self.actions, prefix="")
                raise UsageError(f'unexpected argument "{shown(name)}"{similar}; {known}')
        # Without an action, the help has the flags of the one that has most.
        action = self.actions.get(name) or max(
            self.actions.values(), key=lambda candidate: len(flags_of(candidate.settings))
        )
        flags = flags_of(action.settings)
        operands = action.operands if name in self.actions else ()
        line = read_command_line(words, flags, operands, action.instead, self.name)
        if line.wanted:
            show(self.usage + action.help() if line.wanted == "help" else version())
            return OK
        if name not in self.actions:
            raise UsageError(f"an action is missing; {known}")
        call = Call(settings_of(action.settings, line.texts, environment), line.operands, line.texts, show)
        if isinstance(call.settings, TlsClientSettings) and call.settings.tls_ca_file is None:
            call.warn_unused("without --tlsCaFile", "tlsCertFile", "tlsKeyFile", "tlsNodeName")
        if self.has_drafts:
            signal.signal(signal.SIGTERM, signal.default_int_handler)
            interrupt_on_hangup()
        try:
            return action.execute(call) or OK
        except (UsageError, BrokenPipeError):
            raise
        except KeyboardInterrupt:
            call.fail("the command was interrupted before it was complete", Code.FAILED)
        except (Failure, CodedError, OSError) as error:  # all other errors are bugs
            call.fail(error_text(error), error.code if isinstance(error, CodedError) else Code.FAILED)
        return FAILED


def interrupt_on_hangup() -> None:
    """Raise KeyboardInterrupt when the terminal is lost, unless the command runs under `nohup`."""

    def interrupt(*_: object) -> None:
        signal.signal(signal.SIGHUP, signal.SIG_IGN)  # the shell and the kernel each send one, and the cleanup must end
        raise KeyboardInterrupt

    if hasattr(signal, "SIGHUP") and signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN:
        signal.signal(signal.SIGHUP, interrupt)


def require_linux() -> None:
    """Raise Failure on other systems. Call this before importing a node, whose modules need Linux."""
    if sys.platform != "linux":
        raise Failure("nodes need Linux, so on this system, run them in a container (docs/install.md#the-image)")


def version() -> str:
    return f"elastickv {__version__} (Python {sys.version.split()[0]}{', compiled' if is_compiled() else ''})"


def error_text(error: Exception) -> str:
    """Describe an error with the node or the file that it concerns, and without the errno of an OSError."""
    if isinstance(error, CodedError) and error.address:
        return f"{error.address}: {error}"
    if not isinstance(error, OSError) or not error.strerror:
        return str(error)
    return f'"{shown(str(error.filename))}": {error.strerror}' if error.filename else error.strerror


def to_stderr(text: str) -> None:
    sys.stderr.write(f"{text}\n")
