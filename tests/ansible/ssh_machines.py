"""Containers that act as machines, as those of the Molecule scenarios do: with systemd, SSH, sudo and Docker."""

import subprocess

from tests.ansible.local_containers import run
from tests.kit.eventually import wait_until

# molecule/shared/tasks/machines.yml explains these options.
OPTIONS = (
    *(f"--cap-add={name}" for name in ("SYS_ADMIN", "NET_ADMIN", "SYS_PTRACE")),
    *("--security-opt=seccomp=unconfined", "--security-opt=apparmor=unconfined", "--cgroupns=private"),
    *("--tmpfs=/run", "--tmpfs=/run/lock"),
)


def create_keys(directory):
    """Create the key with which the user `admin` logs in, and the host key of all machines."""
    directory.mkdir()
    for name in ("login", "host_key"):
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(directory / name))


def create(name, image, keys, *options):
    run("docker", "create", f"--name={name}", f"--volume={keys}:/etc/molecule:ro", *OPTIONS, *options, image)


def boot(name):
    run("docker", "start", name)
    wait_until(lambda: shell(name, "systemctl is-active ssh || true") == b"active\n", f"{name} has booted", 180)


def shell(name, script, user="root"):
    """Return the output of a script, which is on no command line."""
    command = ["docker", "exec", "--interactive", f"--user={user}", name, "sh", "-ec", 'eval "$(cat)"']
    done = subprocess.run(command, input=script.encode(), capture_output=True, timeout=600)
    assert done.returncode == 0, done.stdout[-6000:] + done.stderr
    return done.stdout
