"""An inventory like inventories/local with TLS and passwords, its containers, and the playbooks that change them."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

import redis

from tests.ansible.plugins import PROJECT, this_collection

HOSTS = ("n1", "n2", "n3", "n4")
"""Three of them are in the inventory at a time."""


class Failure(Exception):
    """A command has failed, or its result is not the expected one."""


def docker(*words: str, check: bool = True) -> bytes:
    done = subprocess.run(["docker", *words], stdin=subprocess.DEVNULL, capture_output=True, timeout=300)
    if check and done.returncode:
        raise Failure(f"docker {' '.join(words)}: {(done.stderr or done.stdout).decode()[-2000:]}")
    return done.stdout


class Site:
    def __init__(self, root: Path, network: int, image: str) -> None:
        self.root = root
        self.authority = root / "authority"
        self._network = network
        self._image = image
        self._serial = 0
        self.hosts = list(HOSTS[:3])
        self.members: list[str] = []
        """The hosts that must be voters."""
        self.data: dict[str, str] = {}
        """What each of them must return."""
        self.former_secrets: list[str] = []
        self.secret = self.unique("secret")
        """The Redis password, and the secret of the access key `app`."""
        self.names = [f"{self.unique('name')}.example"]
        self.log_level = "info"

    def unique(self, prefix: str) -> str:
        self._serial += 1
        return f"{prefix}-{self._serial}"

    def address(self, host: str) -> str:
        return f"127.0.{self._network}.{host[1:]}"

    def container(self, host: str) -> str:
        return f"elastickv-interruptions-{self._network}-{host}"

    def data_path(self, host: str) -> Path:
        return self.root / "data" / host

    def config_path(self, host: str) -> Path:
        return self.root / "config" / host

    def client(self, host: str) -> redis.Redis:
        tls: dict[str, Any] = {"ssl": True, "ssl_ca_certs": str(self.authority / "ca.crt")}
        return redis.Redis(self.address(host), password=self.secret, decode_responses=True, socket_timeout=30, **tls)

    def program(self, host: str, *words: str) -> bytes:
        return docker("exec", self.container(host), "/app", *words)

    def cluster_id(self) -> str:
        return str(json.loads((self.data_path(self.members[0]) / "identity.json").read_bytes())["cluster_id"])

    def write(self) -> None:
        written = {self.unique("key"): self.unique("value") for _ in range(20)}
        with self.client(self.members[0]) as client:
            client.mset(written)
        self.data |= written

    def destroy(self, *hosts: str) -> None:
        """Leave nothing of these machines."""
        docker("rm", "--force", *map(self.container, hosts), check=False)
        for host in hosts:
            for path in (self.data_path(host), self.config_path(host)):
                shutil.rmtree(path, ignore_errors=True)

    def reset(self) -> None:
        self.destroy(*HOSTS)
        shutil.rmtree(self.authority, ignore_errors=True)
        self.hosts, self.members, self.data = list(HOSTS[:3]), [], {}

    def play(self, command: list[str], log: Path, interrupt_at: str = "") -> str:
        """Run a playbook with its options. Return where it was interrupted; empty if it has come to its end."""
        note = self.root / "interrupted"
        note.unlink(missing_ok=True)
        environment = {name: value for name, value in os.environ.items() if not name.startswith("ANSIBLE_")} | {
            "ANSIBLE_COLLECTIONS_PATH": str(this_collection(self.root)),
            "ANSIBLE_LOCAL_TEMP": str(self.root / "tmp"),
            "ANSIBLE_PIPELINING": "true",
            "ANSIBLE_DISPLAY_SKIPPED_HOSTS": "false",
            "ANSIBLE_CALLBACK_RESULT_FORMAT": "yaml",
            "PYTHONPATH": str(PROJECT / "molecule" / "node" / "python"),
            "PYTHONUNBUFFERED": "1",
        }
        if interrupt_at:
            plugins = str(Path(__file__).parent / "callback")
            environment |= {"ANSIBLE_CALLBACK_PLUGINS": plugins, "INTERRUPT_AT": interrupt_at}
            environment["INTERRUPT_NOTE"] = str(note)
        program = str(Path(sys.executable).parent / "ansible-playbook")
        with log.open("wb") as output:
            code = subprocess.run(
                [program, "-i", self._inventory(), f"elastickv.cluster.{command[0]}", *command[1:]],
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                cwd=self.root,
                env=environment,
                start_new_session=True,
                timeout=1800,
            ).returncode
        if code == -signal.SIGKILL and note.exists():
            return note.read_text()
        if code:
            raise Failure(f"exit code {code}, see {log}")
        return ""

    def _inventory(self) -> Path:
        variables = {
            "ansible_connection": "local",
            "ansible_python_interpreter": sys.executable,
            "elastickv_machine": "local",
            "elastickv_image": self._image,
            "elastickv_image_source": "present",
            "elastickv_tls": True,
            "elastickv_redis_password": self.secret,
            "elastickv_dynamo_credentials": {"app": self.secret},
            "elastickv_certificates_names": [f"DNS:{name}" for name in self.names],
            "elastickv_extra_flags": {"logLevel": self.log_level},
            # The machine may be busy.
            "elastickv_preflight_fsync_ms": 5000,
        }
        hosts = {
            host: {
                "ansible_host": self.address(host),
                "elastickv_container_name": self.container(host),
                "elastickv_data_path": str(self.data_path(host)),
                "elastickv_config_path": str(self.config_path(host)),
                "elastickv_metrics_address": f"{self.address(host)}:9090",
            }
            for host in self.hosts
        }
        file = self.root / "hosts.json"
        file.write_text(json.dumps({"elastickv": {"hosts": hosts, "vars": variables}}, indent=2))
        return file
