"""Follows docs/production.md from step 2 on, for the Molecule scenario `first-day`.

python -m tests.docs.production DIRECTORY NETWORK BUCKET

DIRECTORY is the reader's home and working directory, and has what step 1 leaves: `dist` and the installed collection.
`make installation` runs the commands of that step. An address of the page that ends in .11 becomes NETWORK.111.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

from tests.docs.pages import blocks, steps

PAGE = "docs/production.md"
FOR_SHARED_MACHINES = """\
elastickv_image: molecule-elastickv:built
elastickv_preflight_fsync_ms: 1000
elastickv_gate_seconds: 60
"""
"""The scenario's image has another name, and its machines share one disk and few cores."""
RECEIVER = "http://127.0.0.1:9090/api/v1/query?query=1"
"""Prometheus answers each POST to this URL with status 200, as a webhook does."""


def moved(text: str, network: str) -> str:
    return re.sub(r"\b10\.0\.\d\.(\d+)\b", lambda address: f"{network}.{100 + int(address[1])}", text)


def commands(numbers: Iterable[int], network: str) -> str:
    return moved("".join(block for number in numbers for block in steps(PAGE)[number]), network)


def edit_inventory(directory: Path, network: str, bucket: str) -> None:
    """Do step 3, for three nodes. Each edit must find its place in the example."""
    (archive,) = (block for block in blocks(PAGE) if block.startswith("elastickv_image_source"))
    edits = {
        "hosts.yml": {r"^ +n[45]: .*\n": ""},
        "group_vars/elastickv/main.yml": {
            r"^elastickv_image_source: .*\nelastickv_image: .*\n": archive + FOR_SHARED_MACHINES,
            r"(?<=admin_networks: ).*": f"[{network}.1/32]",
            r"(?<=client_networks: ).*": f"[{network}.200/29]",
            r"s3:\S+/example-backups": bucket,
            r"(?<=\{\{ vault_elastickv_backup_environment )": "| combine({'AWS_EC2_METADATA_DISABLED': 'true'}) ",
        },
        "group_vars/elastickv_endpoint/main.yml": {},
        "group_vars/elastickv_monitoring/main.yml": {r"https://chat\.example\.com/hook": RECEIVER},
    }
    for name, replacements in edits.items():
        path = directory / "production" / name
        content = path.read_text(encoding="utf-8")
        for pattern, replacement in replacements.items():
            content, count = re.subn(pattern, replacement, content, flags=re.MULTILINE)
            assert count, f"{name} lacks {pattern}"
        path.write_text(moved(content, network), encoding="utf-8")


def main(directory: Path, network: str, bucket: str) -> None:
    def run(numbers: Iterable[int]) -> None:
        script = commands(numbers, network)
        environment = os.environ | {"HOME": str(directory), "PWD": str(directory)}
        subprocess.run(["bash", "-ec", script], cwd=directory, env=environment, stdin=subprocess.DEVNULL, check=True)

    run([2])
    edit_inventory(directory, network, bucket)
    run(number for number in steps(PAGE) if number > 3)


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2], sys.argv[3])
