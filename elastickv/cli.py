"""The command line: lists the subcommands, runs the chosen one and returns its exit code.

Exit codes: 0 success, 1 failure, 2 usage error (nothing was changed).
"""

from __future__ import annotations

import atexit
import gc
import os
import sys
from collections.abc import Callable, Mapping, Sequence
from importlib import import_module
from typing import Final, NamedTuple

from elastickv.config import UsageError, read_command_line
from elastickv.config.flags import nearest
from elastickv.config.redaction import secrets_in, shown
from elastickv.process import command_line
from elastickv.tools.frame import FAILED, OK, Show, version

USAGE_ERROR = 2

_HELP: Final = ("-h", "--h", "-help", "--help")
_OVERVIEW: Final = """\
Usage: elastickv [SUBCOMMAND] [flags]

A Raft-replicated key-value store with a Redis, a DynamoDB and a gRPC API. Without arguments, it runs a single node that
stores its data in ./data.

Subcommands:
"""


class Subcommand(NamedTuple):
    place: str
    """The module in `tools` and the name in it. It is only imported when it is needed."""
    summary: str

    def load(self) -> Callable[[Sequence[str], Mapping[str, str], Show], int]:
        module, _, name = self.place.partition(".")
        run: Callable[..., int] = getattr(import_module(f"elastickv.tools.{module}"), name)
        return run


SUBCOMMANDS: Final = {
    "serve": Subcommand("serve.serve", "run a node; this is the default"),
    "demo": Subcommand("demo.demo", "run a cluster with sample data on this machine, to try it"),
    "status": Subcommand("status.status", "show the status of every member of a cluster"),
    "top": Subcommand("top.top", "show the load of a cluster, and update it"),
    "doctor": Subcommand("doctor.doctor", "list what is wrong or soon will be, with the remedy"),
    "member": Subcommand("member.member", "show or change the members of a cluster"),
    "leader": Subcommand("leader.leader", "show the leader, or transfer the leadership"),
    "finalize": Subcommand("finalize.finalize", "finalize an upgrade, after which nodes cannot go back"),
    "correct-time": Subcommand("correct_time.correct_time", "set the cluster time to the clocks of a majority"),
    "defrag": Subcommand("defrag.defrag", "return the space of deleted data to the file system"),
    "access-key": Subcommand("access_key.access_key", "manage the access keys of the DynamoDB API"),
    "backup": Subcommand("backup.backup", "write all data of a running cluster to a file"),
    "archive": Subcommand("archive.archive", "archive a running cluster continuously"),
    "restore": Subcommand("restore.restore", "create a data directory from a backup or an archive"),
    "undo": Subcommand("undo.undo", "bring deleted keys or a table back into a running cluster"),
    "verify": Subcommand("verify.verify", "prove that a backup can be used"),
    "inspect": Subcommand("inspect.inspect", "show what the data directory of a stopped node contains"),
    "recover": Subcommand("recover.recover", "continue a cluster that has permanently lost its quorum"),
    "import": Subcommand("import_.import_", "copy the data of Redis or Valkey into a cluster"),
    "export": Subcommand("export.export_", "write the Redis keys of a cluster to an RDB file"),
    "compare": Subcommand("compare.compare_", "compare the Redis keys of a cluster with a copy on another server"),
    "drill": Subcommand("drill.drill", "test a cluster while nodes fail, and write a report"),
}


def main(argv: Sequence[str] | None = None) -> int:
    command_line.overwrite(secrets_in)
    # Imports and nodes create many long-lived objects and little cyclic garbage, so the collector can run less often.
    gc.set_threshold(50_000, 20, 50)
    # Otherwise, Python collects all modules and classes at its end, which is a noticeable part of a short subcommand.
    atexit.register(gc.freeze)
    arguments = list(sys.argv[1:] if argv is None else argv)
    former_umask = os.umask(0o077)  # this also covers the files of libraries and of child processes
    try:
        return _run(arguments)
    except UsageError as error:
        print(f"elastickv: {error}", file=sys.stderr)
        return USAGE_ERROR
    except BrokenPipeError:
        # `elastickv --help | head` closes the pipe early. Python would report another error when it closes stdout.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return FAILED
    finally:
        os.umask(former_umask)


def _run(arguments: list[str]) -> int:
    if arguments[:1] == ["help"] or (arguments and arguments[0] in _HELP):
        about = [word for word in arguments[1:] if word not in _HELP]
        if not about or about[0] in ("help", "version"):
            _print(overview())
            return OK
        arguments = ["serve", "--help"] if about[0].startswith("-") else [*about, "--help"]
    command = arguments.pop(0) if arguments and not arguments[0].startswith("-") else "serve"
    if command == "version":
        _print(overview() if read_command_line(arguments, ()).wanted == "help" else version())
        return OK
    if command not in SUBCOMMANDS:
        similar = nearest(command, [*SUBCOMMANDS, "version", "help"], prefix="")
        known = f"the subcommands are {', '.join(SUBCOMMANDS)}, version and help"
        raise UsageError(f'unexpected argument "{shown(command)}"{similar}; {known}')
    return SUBCOMMANDS[command].load()(arguments, os.environ, _print)


def overview() -> str:
    summaries = {name: subcommand.summary for name, subcommand in SUBCOMMANDS.items()}
    summaries |= {"version": "print the version", "help": "show this text, or the flags of a subcommand: help serve"}
    width = max(map(len, summaries))
    return _OVERVIEW + "".join(f"  {name:{width}}  {summary}\n" for name, summary in summaries.items())


def _print(text: str) -> None:
    print(text, end="" if text.endswith("\n") else "\n", flush=True)
