"""The note that a deployment leaves in a data directory, and the commands that follow from it."""

from __future__ import annotations

import json
from pathlib import Path

from elastickv.admin.playbooks import Playbooks, read_playbooks

PROGRAM = "/opt/venv/bin/ansible-playbook -i '/home/ops/my cluster/hosts.yml'"
NOTED = {"command": PROGRAM, "hosts": {"n3": "db-3.example"}}
FOR_A_DEAD_NODE = [
    f"{PROGRAM} elastickv.cluster.start --limit db-3.example",
    f"{PROGRAM} elastickv.cluster.scale -e elastickv_replace=db-3.example",
    f"{PROGRAM} elastickv.cluster.scale -e elastickv_remove=n3",
]


def note_playbooks(data_dir: Path) -> Playbooks:
    (data_dir / "playbooks.json").write_text(json.dumps(NOTED))
    return read_playbooks(data_dir)
