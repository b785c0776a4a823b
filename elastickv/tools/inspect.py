"""`elastickv inspect`: shows what the data directory of a stopped node contains."""

from __future__ import annotations

from dataclasses import asdict

from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.settings import DirectorySettings

USAGE = """\
Usage: elastickv inspect [flags]

Shows what the data directory of a stopped node contains. When a cluster has lost its quorum, the node with the highest
last term has the newest data. If several nodes have that term, take the node with the highest last index.

The command reads all data, and fails if the database file (the "state") is damaged. It then still shows the Raft log,
which `elastickv recover` can combine with the database file of another node.

"""


def _inspect(call: Call[DirectorySettings]) -> None:
    from elastickv.tools.recovery import directories

    try:
        _show(call, asdict(directories.inspect(call.settings.data_dir, check=True)))
    except directories.DamagedDirectory as error:
        _show(call, asdict(error.contents))
        raise


def _show(call: Call[DirectorySettings], facts: dict[str, object]) -> None:
    width = max(map(len, facts))
    lines = [f"{name:{width}}  {', '.join(it) if isinstance(it, tuple) else it}" for name, it in facts.items()]
    call.result(facts, "\n".join(lines))


inspect = Tool("inspect", USAGE, {"": Action(DirectorySettings, _inspect)})
