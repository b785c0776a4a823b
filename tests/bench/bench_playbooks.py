"""Counts and times the tasks of the playbooks, beside those of another checkout.

    python -m tests.bench.bench_playbooks [OTHER_CHECKOUT]

Each checkout deploys the same image to five new machines of the Molecule scenario `default`, with pipelining. Then it
runs `make cluster` and `make cluster-remove` on this machine, which must not have such a cluster. Skipped tasks count.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[2]
INVENTORIES = ("inventories/five_nodes", "molecule/shared/inventory", "molecule/default/inventory")
BACKUP = PROJECT / "build" / "molecule" / "default" / "shared" / "bench.backup"
ON_N1 = ("docker", "exec", "molecule-default-n1")
# Releases before 0.2.0 refuse a cluster with both of Docker's image stores.
SAME_STORES = json.dumps({"elastickv_docker_engine_options": {"live-restore": True}})


def run(checkout: Path, *command: object) -> tuple[float, int, str]:
    """Return the seconds, the number of tasks, and the output."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("ANSIBLE", "PYTHONPATH"))}
    environment |= {
        "PATH": f"{checkout}/.venv/bin:{os.environ['PATH']}",
        "MOLECULE_PROJECT_DIRECTORY": str(PROJECT),
        "ANSIBLE_DISPLAY_SKIPPED_HOSTS": "true",
    }
    began = time.monotonic()
    done = subprocess.run(
        list(map(str, command)), cwd=checkout, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True
    )
    assert done.returncode == 0, f"{command}\n{done.stdout[-5000:]}{done.stderr[-2000:]}"
    return time.monotonic() - began, done.stdout.count("\nTASK ["), done.stdout


def cluster_id(output: str) -> str:
    return re.findall(r"cluster ([0-9a-f]{32})", output)[-1]


def on_machines(checkout: Path) -> Iterator[tuple[str, tuple[float, int, str]]]:
    inventories = [f"--inventory={PROJECT / inventory}" for inventory in INVENTORIES]

    def play(name: str, *more: str) -> tuple[float, int, str]:
        return run(checkout, "ansible-playbook", *inventories, "-e", SAME_STORES, f"playbooks/{name}.yml", *more)

    run(PROJECT, "molecule", "destroy", "-s", "default")
    try:
        run(PROJECT, "molecule", "create", "-s", "default")
        yield "site.yml on new machines", (first := play("site"))
        play("cleanup", "-e", f"elastickv_cleanup_data=true elastickv_cleanup_cluster_id={cluster_id(first[2])}")
        yield "site.yml, first, image already loaded", (first := play("site"))
        yield "site.yml, no change", play("site")
        debug = ("-e", json.dumps({"elastickv_extra_flags": {"logLevel": "debug"}}))
        yield "site.yml, rolling change", play("site", *debug)
        play("scale", "-e", "elastickv_remove=n5")
        yield "scale.yml, one node added", play("scale", *debug)
        run(PROJECT, *ON_N1, "sh", "-c", f"docker exec elastickv /app backup - >/srv/shared/{BACKUP.name}")
        source = f"elastickv_restore_file={BACKUP} elastickv_restore_cluster_id={cluster_id(first[2])}"
        yield "restore.yml", play("restore", "-e", source)
    finally:
        run(PROJECT, "molecule", "destroy", "-s", "default")


def on_this_machine(checkout: Path) -> Iterator[tuple[str, tuple[float, int, str]]]:
    run(checkout, checkout / ".venv/bin/python", "images/build.py", "--python-only")
    yield "make cluster, image finished", (made := run(checkout, "make", "cluster", "V=1"))
    yield "make cluster-remove", run(checkout, "make", "cluster-remove", "V=1", f"CLUSTER_ID={cluster_id(made[2])}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("others", nargs="*", type=Path, help="checkouts in which `make cluster` has run before")
    checkouts = [PROJECT, *(other.resolve() for other in parser.parse_args().others)]
    for measure in (on_this_machine, on_machines):
        for checkout in checkouts:
            for name, (seconds, tasks, _) in measure(checkout):
                print(f"{name:40} {seconds:5.0f} s {tasks:4} tasks   {checkout}", flush=True)


if __name__ == "__main__":
    main()
