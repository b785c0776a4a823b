"""Times the playbooks with five containers on this machine, beside those of other checkouts.

    python -m tests.bench.bench_playbooks [OTHER_CHECKOUT ...]

Each checkout builds the image of `make cluster`, and deploys it with a copy of inventories/local that has other names
and addresses. The CPU time is that of Ansible and its modules, without the Docker engine and the containers.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import resource
import subprocess
import tempfile
import time
from pathlib import Path

from tests.ansible.local_containers import NAME, NODES, copy_inventory
from tests.ansible.plugins import PROJECT

IMAGE = f"localhost/{NAME}:measured"
"""A build in another checkout cannot move this name to another image."""


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run(checkout: Path, *command: str, **settings: str) -> str:
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("ANSIBLE", "PYTHONPATH"))}
    environment |= {"PATH": f"{checkout}/.venv/bin:{os.environ['PATH']}", **settings}
    done = subprocess.run(
        command, cwd=checkout, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True
    )
    assert done.returncode == 0, f"{command}\n{done.stdout[-5000:]}{done.stderr[-2000:]}"
    return done.stdout


def measure(checkout: Path, root: Path) -> None:
    inventory, log = copy_inventory(root), root / "ansible.log"

    def play(title: str, *playbooks: str, **variables: object) -> str:
        log.write_text("")
        command = ["ansible-playbook", f"--inventory={inventory}", *(f"playbooks/{name}.yml" for name in playbooks)]
        command += ["-e", json.dumps({"elastickv_image": IMAGE, **variables})]
        began, cpu_before = time.monotonic(), cpu_seconds()
        output = run(checkout, *command, ANSIBLE_LOG_PATH=str(log), ANSIBLE_LOG_VERBOSITY="3")
        seconds, cpu = time.monotonic() - began, cpu_seconds() - cpu_before
        calls = log.read_text().count("Using module file")
        print(f"{title:42} {seconds:4.0f} s {cpu:4.0f} s of CPU {calls:4} module calls   {checkout}", flush=True)
        return output

    cluster_id = re.findall(r"cluster ([0-9a-f]{32})", play("the first site.yml", "site"))[-1]
    play("site.yml without a change", "site")
    play("site.yml that replaces all containers", "site", elastickv_extra_flags={"logLevel": "debug"})
    play(
        "stop.yml and cleanup.yml",
        "stop",
        "cleanup",
        elastickv_cleanup_data=True,
        elastickv_cleanup_cluster_id=cluster_id,
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("others", nargs="*", type=Path, help="checkouts in which `make cluster` has run before")
    arguments = parser.parse_args()
    for other in arguments.others:
        if not (other / ".venv/bin/ansible-playbook").exists():  # Ansible would take the roles of this checkout
            parser.error(f"{other} has no .venv; run `make cluster` there first")
    for checkout in (PROJECT, *(other.resolve() for other in arguments.others)):
        run(checkout, "python", "images/build.py", "--python-only")
        run(checkout, "docker", "tag", "localhost/elastickv:checkout", IMAGE)
        with tempfile.TemporaryDirectory() as root:
            try:
                measure(checkout, Path(root))
            finally:
                containers = [f"{NAME}-{node}" for node in NODES]
                subprocess.run(["docker", "rm", "--force", *containers], capture_output=True)
                run(checkout, "docker", "rmi", IMAGE)


if __name__ == "__main__":
    main()
