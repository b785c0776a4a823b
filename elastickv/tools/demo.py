"""`elastickv demo`: runs a cluster with sample data on this machine, without root or Docker."""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from elastickv.config import NODE_ID, OPTIONAL_PATH, UsageError, flag, load, parse_value
from elastickv.config.kinds import Kind, choice, optional
from elastickv.tools.frame import Action, Call, Tool, require_linux

_INHERITED: Final = (
    "ELASTICKV_ELECTION_TIMEOUT",
    "ELASTICKV_HEARTBEAT_INTERVAL",
    "ELASTICKV_REQUEST_TIMEOUT",
    "ELASTICKV_LOG_LEVEL",
)
"""The variables that the nodes inherit. Others may be meant for a real cluster, such as those for TLS or passwords."""
_DEFAULTS: Final = {"ELASTICKV_ELECTION_TIMEOUT": "500ms"}
"""The first election waits for this timeout, and loopback has no delays."""

_NODE_COUNT: Final[Kind[str | None]] = optional(choice("3", "5"))


@dataclass(frozen=True, slots=True)
class RunSettings:
    """Flags of `elastickv demo run`"""

    nodes: str | None = flag(
        "nodes", _NODE_COUNT, "", "number of nodes; by default 3, or as many as the cluster in --dir has"
    )
    directory: Path | None = flag(
        "dir",
        OPTIONAL_PATH,
        "",
        "directory in which the data and the logs stay when the demo ends: a new or empty directory, or the directory "
        "of an earlier demo, whose cluster then starts again with its data and its ports",
    )


@dataclass(frozen=True, slots=True)
class RestartSettings:
    """Flags of `elastickv demo restart`"""

    directory: Path | None = flag("dir", OPTIONAL_PATH, "", "directory of the running demo; required")


USAGE = f"""\
Usage: elastickv demo [run] [flags]             run a cluster with sample data on this machine, until Ctrl-C
       elastickv demo restart ID --dir PATH     start a node of a running demo again; stops the node first if it runs

A demo needs neither root nor Docker. Its nodes listen on free ports of 127.0.0.1, without passwords, and contain a few
JSON documents, a search index and a DynamoDB table. The command prints the addresses and what to try.

No node outlives the command. Without --dir, the data is in a temporary directory, which is removed after Ctrl-C,
SIGTERM or SIGHUP. The nodes have an election timeout of 500ms, and ignore all settings in the environment but these:

  {", ".join(_INHERITED)}

"""


def _run(call: Call[RunSettings]) -> None:
    require_linux()
    from elastickv.tools.demos.session import run

    settings = call.settings
    if "dir" in call.given and settings.directory is None:
        raise UsageError("--dir is empty; name a directory, or leave the flag out for a temporary one")
    environment = _DEFAULTS | {name: os.environ[name] for name in _INHERITED if os.environ.get(name)}
    load({}, environment)  # refuses invalid values before anything is created
    run(settings.directory, int(settings.nodes) if settings.nodes else None, environment, call.show)


def _restart(call: Call[RestartSettings]) -> None:
    require_linux()
    from elastickv.tools.demos.control import request_restart

    node_id = parse_value(NODE_ID, call.operands[0], "ID")
    if call.settings.directory is None:
        raise UsageError("--dir is missing; the demo has printed its directory in its first line")
    call.show(request_restart(call.settings.directory, node_id))


demo = Tool(
    "demo",
    USAGE,
    {"run": Action(RunSettings, _run), "restart": Action(RestartSettings, _restart, ("ID",))},
    default="run",
)
