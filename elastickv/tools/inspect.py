"""`elastickv inspect`: shows what the data directory of a stopped node contains."""

from __future__ import annotations

from dataclasses import asdict

from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.settings import DirectorySettings

USAGE = """\
Usage: elastickv inspect [flags]

Shows what the data directory of a stopped node contains. When a cluster has lost its quorum, the node with the highest
last term has the newest data, and among those with the same term, the one with the highest last index.
It reads all data, and fails if they are damaged.

"""


def _inspect(call: Call[DirectorySettings]) -> None:
    from elastickv.tools.backups import directories

    facts = asdict(directories.inspect(call.settings.data_dir, check=True))
    width = max(map(len, facts))
    lines = [f"{name:{width}}  {', '.join(it) if isinstance(it, tuple) else it}" for name, it in facts.items()]
    call.result(facts, "\n".join(lines))


inspect = Tool("inspect", USAGE, {"": Action(DirectorySettings, _inspect)})
