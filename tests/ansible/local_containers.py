"""A copy of the inventory of `make cluster`, for tests that deploy five containers on this machine.

The addresses, names and directories differ from those of `make cluster`, so that an existing cluster is not affected.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import yaml

from tests.ansible.plugins import PROJECT
from tests.kit.tools import start_docker

NETWORK = f"127.{200 + os.getpid() % 50}.10."
NAME = f"elastickv-playbook-{os.getpid()}"
NODES = [f"n{number}" for number in range(1, 6)]
PLAYBOOK = str(Path(sys.executable).parent / "ansible-playbook")


def run(*command: str, timeout: float = 600, check: bool = True) -> str:
    done = subprocess.run(
        command,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=timeout,
        cwd=PROJECT,
        env={**os.environ, "NO_COLOR": "1"},
    )
    assert not check or done.returncode == 0, f"{' '.join(command)}\n{done.stdout[-6000:]}{done.stderr}"
    return done.stdout + done.stderr


def says(output: str, words: str) -> bool:
    """Whether the output contains this text, regardless of line breaks."""
    return words in re.sub(r"\s+", " ", output)


def ip(node: str) -> str:
    return f"{NETWORK}{10 + int(node[1:])}"


def copy_inventory(root: Path, nodes: Sequence[str] = NODES) -> Path:
    """Return the directory of the copy. The nodes keep their files in `root`/data and `root`/config."""
    inventory = root / "inventory"
    shutil.copytree(PROJECT / "inventories" / "local", inventory)
    hosts = inventory / "hosts.yml"
    text = hosts.read_text().replace("127.0.0.", NETWORK)
    hosts.write_text(re.sub(r"(?m)^ +(n\d): .*\n", lambda line: line[0] if line[1] in nodes else "", text))
    settings = inventory / "group_vars" / "elastickv.yml"
    own = {
        "elastickv_container_name": f"{NAME}-{{{{ inventory_hostname }}}}",
        "elastickv_data_path": f"{root}/data/{{{{ inventory_hostname }}}}",
        "elastickv_config_path": f"{root}/config/{{{{ inventory_hostname }}}}",
        "elastickv_preflight_fsync_ms": 60_000,  # other tests may keep the disk busy
    }
    settings.write_text(yaml.safe_dump(yaml.safe_load(settings.read_text()) | own))
    return inventory


def containers(nodes: Sequence[str] = NODES) -> dict[str, dict[str, Any]]:
    """Return what `docker inspect` says about the container of each node."""
    found = json.loads(run("docker", "container", "inspect", *(f"{NAME}-{node}" for node in nodes)))
    return dict(zip(nodes, found, strict=True))


def assert_nothing_is_left(root: Path, nodes: Sequence[str] = NODES) -> None:
    assert run("docker", "ps", "-a", "--quiet", "--filter", f"name={NAME}").strip() == ""
    for node in nodes:
        assert list((root / "data" / node).iterdir()) == []
        assert list((root / "config" / node).iterdir()) == []


@contextmanager
def docker_with_image() -> Iterator[None]:
    """Start Docker and build the image. At the end, remove the containers that a failed test has left."""
    start_docker()
    run(sys.executable, "images/build.py", timeout=900)
    try:
        yield
    finally:
        run("docker", "rm", "-f", *(f"{NAME}-{node}" for node in NODES), check=False)
