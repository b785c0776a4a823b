"""Runs ansible-playbook with inventories whose hosts are all this machine, so that no containers are needed.

Each run costs seconds, and each host in it nearly one more. So let one run show several things, with few hosts.
"""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

from tests.ansible.plugins import PROJECT, this_collection
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.ports import fresh_network

SHORT_OUTPUT = {"ANSIBLE_STDOUT_CALLBACK": "elastickv.cluster.elastickv_progress"}


class Controller:
    def __init__(self, root):
        self.root = root
        self.network = fresh_network()
        # The playbooks must work without the project's ansible.cfg. This one only saves processor time.
        # test_collection.py and test_lock.py run without pipelining.
        self.write("ansible.cfg", "[defaults]\ninternal_poll_interval = 0.01\n[connection]\npipelining = true\n")

    def hosts(self, count=1, **changes):
        """Return an inventory like inventories/local, with other directories and addresses."""
        return {
            name: {
                "ansible_host": self.network + name[1:],
                "ansible_connection": "local",
                "ansible_python_interpreter": sys.executable,
                "elastickv_machine": "test",
                "elastickv_container_name": f"elastickv-test-{name}",
                "elastickv_data_path": str(self.root / "data" / name),
                "elastickv_config_path": str(self.root / "config" / name),
                "elastickv_preflight_fsync_ms": 60_000,  # the machine may be busy
            }
            | changes.get(name, {})
            for name in (f"n{number + 1}" for number in range(count))
        }

    def ini(self, count, variables, group="elastickv"):
        lines = [" ".join([host, *(f"{k}={v}" for k, v in own.items())]) for host, own in self.hosts(count).items()]
        return "\n".join([f"[{group}]", *lines, "[all:vars]", variables])

    def cluster(self, count, *flags):
        """Return nodes at the addresses of the hosts, which a busy machine does not make elect another leader."""
        base = f"{self.network}1"
        return LocalCluster(self.root, base=base, nodes=count, extra_flags=flags, forks=True, steady=True)

    def hosts_of(self, cluster):
        paths = {node.id: {"elastickv_data_path": str(node.data_dir)} for node in cluster.nodes}
        return self.hosts(len(paths), **paths)

    def identities(self, count):
        """Give the hosts the data of a stopped cluster, and return their files."""
        files = {name: self.root / "data" / name / "identity.json" for name in self.hosts(count)}
        for name, file in files.items():
            file.parent.mkdir(parents=True)
            file.write_text(json.dumps({"node_id": name, "instance": "i", "cluster_id": "c" * 32}))
        return files

    def write(self, name, text):
        file = self.root / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return file

    def role(self, name):
        """Return a playbook that only runs this role."""
        play = {"hosts": "elastickv", "gather_facts": False, "roles": [f"elastickv.cluster.{name}"]}
        return self.write(f"{name}.yml", json.dumps([play]))

    def path_with_failing(self, program, message):
        """Return a value for PATH with which the program only prints the message."""
        self.write(f"bin/{program}", f"#!/bin/sh\necho '{message}' >&2\nexit 1\n").chmod(0o755)
        return f"{self.root}/bin:{os.environ['PATH']}"

    def run(self, inventory, playbook, *more, **options):
        """Run a playbook with these hosts, or with the text of an INI file."""
        if isinstance(inventory, str):
            file = self.write("hosts.ini", inventory)
        else:
            file = self.write("hosts.yml", json.dumps({"elastickv": {"hosts": inventory}}))
        relative = os.path.relpath(file, options.get("cwd", self.root))
        return self.playbook("-i", relative, PROJECT / playbook, *more, **options)

    def playbook(self, *words, **options):
        return self.execute([Path(sys.executable).with_name("ansible-playbook"), *words], **options)

    def execute(self, command, *, fails=False, cwd=None, **settings):
        """Return the output, with spaces for line breaks, and without JSON's escapes for quotes."""
        environment = {k: v for k, v in os.environ.items() if not k.startswith("ANSIBLE_")} | {
            "ANSIBLE_COLLECTIONS_PATH": str(this_collection(self.root)),
            "ANSIBLE_LOCAL_TEMP": str(self.root / "tmp"),
            "ANSIBLE_REMOTE_TEMP": str(self.root / "tmp"),
            "DOCKER_HOST": f"unix://{self.root}/no-engine",
            "NO_COLOR": "1",
            "COLUMNS": "10000",
        }
        done = subprocess.run(
            command, capture_output=True, text=True, timeout=240, cwd=cwd or self.root, env=environment | settings
        )
        assert bool(done.returncode) == fails, (done.stdout + done.stderr)[-8000:]
        return re.sub(r"\s+", " ", done.stdout + done.stderr).replace('\\"', '"')
