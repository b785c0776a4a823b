"""The production example on machines of its own, and an operator who keeps the inventory in Git."""

import json
import os
import secrets
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import ansible_collections.community

from tests.ansible import ssh_machines
from tests.ansible.local_containers import run
from tests.ansible.plugins import PROJECT
from tests.docs import production
from tests.docs.pages import blocks
from tests.kit.eventually import wait_until
from tests.kit.tools import program, start_docker

NAME, NETWORK = f"elastickv-production-{os.getpid()}", "10.213.98"
NODES = ("n1", "n2", "n3")
MACHINES = {"n1": 111, "n2": 112, "n3": 113, "lb1": 121, "monitor": 109}
ENDPOINT, STORAGE = f"{NETWORK}.110", f"{NETWORK}.2"
PROGRAMS = Path(sys.executable).parent


class Site:
    def __init__(self, root):
        self.root = root
        self.home = root / "home"
        self.repository = self.home / "infrastructure"
        self.storage_keys = {"AWS_ACCESS_KEY_ID": "owner", "AWS_SECRET_ACCESS_KEY": secrets.token_hex(16)}
        self.outputs = []
        """What the operator has seen, as pairs of a command and its output."""

    def operate(self, script, *, fails=False):
        """Run commands as the operator, in the repository. The script is on no command line."""
        environment = self.storage_keys | {
            "HOME": str(self.home),
            "PWD": str(self.repository),
            "LANG": "C.UTF-8",
            "PATH": f"{PROGRAMS}:/usr/bin:/bin",
            "ANSIBLE_SSH_COMMON_ARGS": f"-F {self.root}/ssh_config",
            "AWS_EC2_METADATA_DISABLED": "true",
        }
        done = subprocess.run(
            ["bash", "-ec", 'eval "$(cat)" 2>&1'],
            input=script,
            cwd=self.repository,
            env=environment,
            umask=0o022,
            stdout=subprocess.PIPE,
            text=True,
            timeout=1800,
        )
        assert (done.returncode != 0) == fails, f"{script}\n{done.stdout[-6000:]}"
        return done.stdout

    def follow(self, *steps):
        """Run steps of docs/production.md."""
        self.outputs.append((f"steps {steps}", self.operate(production.commands(steps, NETWORK))))

    def play(self, playbook, options="", *, fails=False):
        command = f"ansible-playbook -i production/hosts.yml elastickv.cluster.{playbook} {options}"
        self.outputs.append((command, output := self.operate(command, fails=fails)))
        return output

    def write_vault(self, path, variables):
        encrypt = f"ansible-vault encrypt --output production/group_vars/{path} 2>/dev/null"
        self.operate(f"{encrypt} <<'END'\n{json.dumps(variables)}\nEND")

    def shell(self, machine, script, user="root"):
        return ssh_machines.shell(f"{NAME}-{machine}", script, user)

    def start_machines(self):
        ssh_machines.create_keys(keys := self.root / "keys")
        (self.root / "ssh_config").write_text(
            f"IdentityFile {keys}/login\nUserKnownHostsFile {self.root}/known_hosts\nStrictHostKeyChecking accept-new\n"
        )
        volumes = [f"--mount=type=volume,target=/var/lib/{name}" for name in ("docker", "containerd")]
        for machine, number in MACHINES.items():
            place = f"--hostname={machine}", f"--network={NAME}", f"--ip={NETWORK}.{number}"
            # The Docker of Debian 12 has no option for proxies.
            image = f"molecule-node:{'trixie' if machine in NODES else 'bookworm'}-full"
            ssh_machines.create(f"{NAME}-{machine}", image, keys, *place, *volumes)
            ssh_machines.boot(f"{NAME}-{machine}")

    def start_storage(self):
        key = {"accessKey": "owner", "secretKey": self.storage_keys["AWS_SECRET_ACCESS_KEY"]}
        owner = {"name": "owner", "credentials": [key], "actions": ["Admin", "Read", "List", "Write"]}
        (self.root / "s3.json").write_text(json.dumps({"identities": [owner]}))
        options = f"--name={NAME}-storage", f"--network={NAME}", f"--ip={STORAGE}", "--volume=/data"
        files = f"--volume={Path(program('weed')).resolve()}:/weed:ro", f"--volume={self.root}/s3.json:/s3.json:ro"
        server = (
            "/weed server -dir=/data -ip=127.0.0.1 -ip.bind=0.0.0.0 -master.telemetry=false -master.peers=none "
            "-master.volumeSizeLimitMB=256 -volume.max=100 -volume.minFreeSpace=10MiB -s3 -s3.config=/s3.json "
            "-s3.port.iceberg=0"
        )
        run("docker", "run", "--detach", *options, *files, "molecule-node:bookworm-full", *server.split())
        create = [sys.executable, "-m", "tests.kit.clients.bucket", f"http://{STORAGE}:8333", "elastickv", "create"]

        def has_bucket():
            done = subprocess.run(create, cwd=PROJECT, env=os.environ | self.storage_keys, capture_output=True)
            return done.returncode == 0

        wait_until(has_bucket, "the bucket is created", 180)

    def prepare_controller(self):
        """Leave what step 3 of docs/production.md leaves, with one machine for the endpoint."""
        (dist := self.repository / "dist").mkdir(parents=True)
        image = PROJECT / "build/molecule/image"
        (setting,) = (block for block in blocks(production.PAGE) if block.startswith("elastickv_image_source"))
        (archive := self.repository / setting.split()[-1]).symlink_to(next(image.glob("*.tar.gz")))
        (dist / "SHA256SUMS").write_text(f"{(image / 'SHA256SUMS').read_text().split()[0]}  {archive.name}\n")
        run(str(PROGRAMS / "ansible-galaxy"), "collection", "build", f"--output-path={dist}")
        self.operate("ansible-galaxy collection install --force --no-deps dist/elastickv-cluster-*.tar.gz; git init -q")
        (community,) = ansible_collections.community.__path__
        (self.home / ".ansible/collections/ansible_collections/community").symlink_to(community)
        self.follow(2)
        production.edit_inventory(self.repository, NETWORK, f"s3:http://{STORAGE}:8333/elastickv")
        self.operate("sed -i /lb2:/d production/hosts.yml")


@contextmanager
def production_site(root):
    start_docker()
    run(sys.executable, "molecule/node/make.py", "bookworm-full", "trixie-full", timeout=1500)
    site = Site(root)
    try:
        run("docker", "network", "create", f"--subnet={NETWORK}.0/24", NAME)
        site.start_machines()
        site.start_storage()
        site.prepare_controller()
        yield site
    finally:
        run("docker", "rm", "--force", "--volumes", *(f"{NAME}-{name}" for name in (*MACHINES, "storage")), check=False)
        run("docker", "network", "rm", NAME, check=False)
