"""Ensures that Docker is running: starts it if necessary, and installs it if it is missing.

    python images/dockerd.py [start|stop|status] [--otherwise TEXT]

`make image` does this first, so that a new machine needs no preparation. If Docker is not installed, this installs
Debian's package docker.io, which needs root and apt.

With systemd, this starts docker.service. Without an init system, as in a container, it starts dockerd as a background
process, whose output is in build/dockerd.log. `stop` only stops a dockerd that this program has started.
"""

from __future__ import annotations

import argparse
import fcntl
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

BUILD = Path(__file__).resolve().parent.parent / "build"
LOG = BUILD / "dockerd.log"
STARTED = BUILD / "dockerd.started"
"""Contains the PID and the start time of the dockerd that this program started. The PID alone could be reused."""

WAIT_SECONDS = 60.0
STOP_SECONDS = 30.0


class NoDocker(Exception):
    """No Docker engine is available. The message says what to do."""


def say(text: str) -> None:
    sys.stderr.write(f"docker: {text}\n")
    sys.stderr.flush()


def answer(timeout: float = 20.0) -> str:
    """Return the version of the running engine, or an empty text if no engine answers."""
    if shutil.which("docker") is None:
        return ""
    try:
        done = subprocess.run(
            ["docker", "version", "--format", "{{.Server.Version}}"],
            check=False,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=timeout,
        )
    except subprocess.TimeoutExpired:
        return ""
    return done.stdout.strip() if done.returncode == 0 else ""


def ensure() -> str:
    """Install and start Docker if necessary, and return its version. Raises NoDocker."""
    if version := answer():
        return version
    if host := os.environ.get("DOCKER_HOST"):
        raise NoDocker(f"nothing answers at DOCKER_HOST={host}; unset it to use this machine's own engine")
    if os.geteuid() != 0:
        raise NoDocker("no engine answers; start it, add yourself to the group docker, or run this as root")
    with Path("/run/elastickv-dockerd.lock").open("w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # several phases of `make test-rest` need the engine at the same moment
        return answer() or _install_and_start()


def _install_and_start() -> str:
    if shutil.which("dockerd") is None or shutil.which("docker") is None:
        apt_install("docker.io")
    if shutil.which("docker") is None:
        apt_install("docker-cli")  # a package of its own since Debian 13
    if Path("/run/systemd/system").is_dir():
        say("starting docker.service")
        subprocess.run(["systemctl", "start", "docker"], check=False, stdin=subprocess.DEVNULL, timeout=WAIT_SECONDS)
        process = None
    else:
        process = _start()
    deadline = time.monotonic() + WAIT_SECONDS
    while time.monotonic() < deadline:
        if version := answer():
            say(f"engine {version} answers")
            return version
        if process is not None and process.poll() is not None:
            break
        time.sleep(0.2)
    where = LOG if process is not None else "journalctl -u docker"
    raise NoDocker(f"the engine does not answer, see {where}:\n{_tail()}")


def apt_install(*packages: str) -> None:
    """Install Debian packages. Without root or apt, raises NoDocker with the names of the packages."""
    wanted = " ".join(packages)
    if os.geteuid() != 0 or shutil.which("apt-get") is None:
        raise NoDocker(f"please install {wanted}")
    say(f"installing with apt-get: {wanted}")
    environment = {**os.environ, "DEBIAN_FRONTEND": "noninteractive"}
    install = ["apt-get", "install", "-y", "-q", "--no-install-recommends", *packages]
    for command in (install, ["apt-get", "update", "-q"], install):
        done = subprocess.run(
            command,
            check=False,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env=environment,
        )
        if command is install and done.returncode == 0:
            return
    raise NoDocker(f"apt-get could not install {wanted}:\n{done.stdout.decode(errors='replace')[-2000:]}")


def _start() -> subprocess.Popen[bytes]:
    BUILD.mkdir(exist_ok=True)
    say(f"starting dockerd without an init system; its log is {LOG}")
    with LOG.open("ab") as log:
        process = subprocess.Popen(
            ["dockerd"], stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd="/", start_new_session=True
        )
    STARTED.write_text(f"{process.pid} {_start_time(process.pid)}\n")
    return process


def _start_time(pid: int) -> str:
    """Return when the process started, in clock ticks since boot, or an empty text if it does not exist."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[19]
    except OSError:
        return ""


def _started_here() -> int | None:
    """Return the PID of the dockerd that this program started, if it is running."""
    try:
        pid, started = STARTED.read_text().split()
    except (OSError, ValueError):
        return None
    return int(pid) if _start_time(int(pid)) == started else None


def _tail(lines: int = 15) -> str:
    return "\n".join(LOG.read_text(errors="replace").splitlines()[-lines:]) if LOG.exists() else ""


def stop() -> str:
    """Stop the dockerd that this program started, and its containers."""
    pid = _started_here()
    if pid is None:
        return "no dockerd that this program started is running"
    os.kill(pid, signal.SIGTERM)
    deadline = time.monotonic() + STOP_SECONDS
    while _started_here() is not None:
        if time.monotonic() > deadline:
            raise NoDocker(f"dockerd ({pid}) does not stop")
        time.sleep(0.1)
    STARTED.unlink(missing_ok=True)
    return f"dockerd ({pid}) was stopped"


def main() -> int:
    parser = argparse.ArgumentParser(prog="dockerd.py", description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("action", nargs="?", choices=["start", "stop", "status"], default="start")
    parser.add_argument("--otherwise", metavar="TEXT", help="added to errors, which then have only one line")
    arguments = parser.parse_args()
    try:
        match arguments.action:
            case "start":
                ensure()
            case "stop":
                say(stop())
            case _:
                version = answer()
                say(f"engine {version} answers" if version else "no engine answers")
                return 0 if version else 1
    except NoDocker as error:
        if arguments.otherwise:
            say(f"{str(error).splitlines()[0].rstrip(':')}. {arguments.otherwise}")
        else:
            say(str(error))
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
