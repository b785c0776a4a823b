"""Runs the commands of the guide with the image, in five containers on loopback addresses of this machine.

The commands are in `kit/references/guide.py`. Because all nodes run on one machine, the addresses, the names of the
containers and the data directories are replaced, and each node gets its own metrics address. The name of the image is
replaced, too.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from elastickv import __version__
from tests.kit.clients.programs import redis_cli
from tests.kit.eventually import wait_until
from tests.kit.references import guide
from tests.kit.tools import start_docker

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

ROOT = Path(__file__).resolve().parent.parent.parent
IMAGE = "elastickv:latest"
NETWORK = f"127.{200 + os.getpid() % 50}.9."
PREFIX = f"elastickv-test-{os.getpid()}"
UID = 10001


def run(*command: str, timeout: float = 120, check: bool = True) -> subprocess.CompletedProcess[str]:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=timeout, cwd=ROOT)
    assert not check or done.returncode == 0, f"{' '.join(command)}: {done.stdout}{done.stderr}"
    return done


def container(*words: str, check: bool = True) -> subprocess.CompletedProcess[str]:
    return run("docker", "run", "--rm", "--network", "none", *words, check=check)


def shell(*commands: str) -> list[str]:
    """Run the commands in one new container as the image's user, and return the lines of their output."""
    return container(IMAGE, "sh", "-ec", "\n".join(commands)).stdout.splitlines()


def inspect(name: str, kind: str = "container") -> dict[str, Any]:
    found: list[dict[str, Any]] = json.loads(run("docker", kind, "inspect", name).stdout)
    return found[0]


@pytest.fixture(scope="module")
def image() -> dict[str, Any]:
    """Build the image from these sources if it does not exist."""
    start_docker()
    built = run(sys.executable, "images/build.py", timeout=900, check=False)
    assert built.returncode == 0, built.stderr
    return inspect(IMAGE, "image")


class Machine:
    """A machine of the guide, with an address, a directory and a container."""

    def __init__(self, root: Path, number: int) -> None:
        self.number = number
        self.ip = f"{NETWORK}{10 + number}"
        self.name = f"{PREFIX}-n{number}"
        self.directory = root / f"vm{number}"

    def block(self, text: str) -> str:
        """Run a command block of the guide and return its output."""
        text = f"{guide.VARIABLES}\n{text}"
        for theirs, ours in (
            ('"${GRPCURL_IMG}"', f"{IMAGE} grpcurl"),
            ("fullstorydev/grpcurl:v1.9.3", f"{IMAGE} grpcurl"),
            ("10.0.0.", NETWORK),
            ("docker rm -f elastickv", f"docker rm -f {self.name}"),
            ("docker stop elastickv", f"docker stop {self.name}"),
            ("--name elastickv", f"--name {self.name} --env ELASTICKV_METRICS_ADDRESS={self.ip}:9090"),
            ("-v /var/lib/elastickv:", f"-v {self.directory}:"),
            ("mkdir -p /var/lib/elastickv", f"mkdir -p {self.directory}"),
            ("sudo ", ""),
        ):
            text = text.replace(theirs, ours)
        return run("bash", "-c", text).stdout.strip()

    @property
    def state(self) -> dict[str, Any]:
        state: dict[str, Any] = inspect(self.name)["State"]
        return state

    def healthy(self) -> bool:
        """Waits a little if it is not, because Docker checks only every 15 s."""
        found = self.state["Health"]["Status"] == "healthy"
        time.sleep(0 if found else 1)
        return found

    def redis(self, *words: str) -> str:
        return redis_cli(self.ip, 6379, *words)


@pytest.fixture
def machines(image: dict[str, Any], tmp_path: Path) -> Iterator[list[Machine]]:
    found = [Machine(tmp_path, number) for number in range(1, 6)]
    try:
        yield found
    finally:
        for machine in found:
            logs = run("docker", "logs", "--tail", "20", machine.name, check=False)
            sys.stderr.write(f"--- {machine.name}\n{logs.stdout}{logs.stderr}")
            run("docker", "rm", "-f", machine.name, check=False)


def test_the_guide_word_for_word(machines: list[Machine]) -> None:
    first, second, third, fourth, fifth = machines
    # Sections 2 and 4. The directories belong to root, as after `sudo mkdir`.
    for machine in machines:
        machine.block(guide.PREPARE)
        assert machine.directory.stat().st_uid == os.getuid()
        machine.block(guide.start_block(machine.number))

    # 5) Verify cluster convergence
    first.block(guide.WAIT_FOR_ALL)
    members = json.loads(first.block(guide.CHECK_MEMBERS))["servers"]
    assert sorted(each["id"] for each in members) == ["n1", "n2", "n3", "n4", "n5"]
    assert {each["address"] for each in members} == {f"{machine.ip}:50051" for machine in machines}

    # 6) Validate read/write
    wait_until(lambda: "address" in json.loads(first.block(guide.CHECK_LEADER)), "a leader")
    assert first.redis("SET", "health", "ok") == "OK"
    assert second.redis("GET", "health") == "ok"
    for machine in machines:
        wait_until(machine.healthy, f"{machine.name} is healthy", 90)
        assert machine.directory.stat().st_uid == UID, "the node's user owns its data"
        assert all(path.stat().st_uid == UID for path in machine.directory.rglob("*"))

    # 7) Fault tolerance drill, which stops the leader and another node.
    leader = json.loads(first.block(guide.CHECK_LEADER))["address"]
    lost = [next(m for m in machines if leader.startswith(f"{m.ip}:"))]
    lost += [next(m for m in (fifth, fourth) if m not in lost)]
    for machine in lost:
        machine.block(guide.STOP)
        assert machine.state["ExitCode"] == 0, "docker stop has killed it"
        assert not machine.state["OOMKilled"]
    left = [machine for machine in machines if machine not in lost]
    wait_until(lambda: left[0].redis("SET", "survive", "yes") == "OK", "writes go on")
    assert left[1].redis("GET", "survive") == "yes"
    assert left[2].redis("GET", "health") == "ok"

    # The nodes start again with their data.
    for machine in lost:
        run("docker", "start", machine.name)
    wait_until(lambda: all(m.redis("GET", "survive") == "yes" for m in lost), "the lost nodes serve again")

    # Docker restarts a container after its process was killed, but not after `docker kill`.
    os.kill(int(third.state["Pid"]), 9)
    wait_until(lambda: inspect(third.name)["RestartCount"] == 1 and third.state["Running"], "the restart policy acts")
    wait_until(lambda: third.redis("GET", "survive") == "yes", "the killed node serves again")

    # Stop and cleanup
    for machine in machines:
        machine.block(guide.CLEAN_UP)
        assert run("docker", "container", "inspect", machine.name, check=False).returncode != 0


def test_the_metadata_of_the_image(image: dict[str, Any]) -> None:
    config = image["Config"]
    labels = config["Labels"]
    assert labels["org.opencontainers.image.title"] == "elastickv"
    assert labels["org.opencontainers.image.version"] == __version__
    assert labels["org.opencontainers.image.licenses"] == "Apache-2.0"
    assert config["StopSignal"] == "SIGTERM"
    assert config["Healthcheck"]["Test"] == ["CMD", "/app", "health"]
    assert image["Size"] < 355e6


@pytest.mark.parametrize(
    "options", [[], ["--user", "10001"], ["--read-only", "--cap-drop", "ALL", "--user", "10001:10001"]]
)
def test_the_image_does_not_run_as_root(image: dict[str, Any], options: list[str]) -> None:
    status = container(*options, IMAGE, "cat", "/proc/self/status").stdout
    fields = dict(line.split(":\t", 1) for line in status.splitlines() if ":\t" in line)
    assert set(fields["Uid"].split()) == {str(UID)}
    assert int(fields["CapEff"], 16) == 0
    if not options:
        assert fields["NoNewPrivs"] == "1"


def test_the_hot_modules_are_compiled_and_the_path_of_the_program_can_be_omitted(image: dict[str, Any]) -> None:
    assert image["Config"]["Entrypoint"] == ["/app"]
    first, *others = shell("/app /app version", "/app version", "/app /app --version", "/app --version")
    assert first.startswith(f"elastickv {__version__} (Python 3.13.")
    assert first.endswith(", compiled)")
    assert [line.split()[0] for line in others] == ["elastickv"] * 3


def test_the_image_has_no_build_tools_and_no_caches(image: dict[str, Any]) -> None:
    assert shell(
        *(f"command -v {program} || true" for program in ("gcc", "cc", "make", "pip", "pip3")),
        "find / -xdev -path '*/.cache/*' -o -path '*/lib/apt/lists/*' -type f 2>/dev/null || true",
        "python3 -c \"import importlib.util as u; print(u.find_spec('pip'))\"",
    ) == ["None"]


def test_the_image_has_the_tools_of_the_guide(image: dict[str, Any]) -> None:
    redis, grpcurl = shell("redis-cli --version", "grpcurl --version 2>&1")
    assert (redis.split()[0], grpcurl) == ("valkey-cli", "grpcurl v1.9.3")


def test_the_image_is_debian_13_with_the_licenses_of_its_packages(image: dict[str, Any]) -> None:
    release, license_of_redis_cli = shell(
        "cat /etc/debian_version", "grep --max-count 1 ^License: /usr/share/doc/valkey-tools/copyright"
    )
    assert (release.partition(".")[0], license_of_redis_cli) == ("13", "License: BSD-3-clause")


def test_the_error_explains_how_to_change_the_owner_of_the_data_directory(
    image: dict[str, Any], tmp_path: Path
) -> None:
    directory = tmp_path / "data"
    directory.mkdir(mode=0o700)
    done = container("--cap-drop", "CHOWN", "-v", f"{directory}:/var/lib/elastickv", IMAGE, check=False)
    assert done.returncode != 0
    assert "chown -R 10001:10001" in done.stderr


def test_a_drill_in_a_container_leaves_its_report_on_the_host(machines: list[Machine], tmp_path: Path) -> None:
    """Runs a cluster of one node, and the drill in another container of the same image."""
    machine, report = machines[0], tmp_path / "report"
    run(
        *("docker", "run", "-d", "--name", machine.name, "--network", "host", IMAGE),
        *("--address", f"{machine.ip}:50051", "--redisAddress", f"{machine.ip}:6379"),
        *("--dynamoAddress", f"{machine.ip}:8000", "--metricsAddress", f"{machine.ip}:9090"),
    )
    wait_until(lambda: machine.redis("PING") == "PONG" and machine.redis("SET", "a", "b") == "OK", "the node serves")
    assert run("docker", "exec", machine.name, "redis-cli", "-h", machine.ip, "GET", "a").stdout == "b\n"
    drill = ("drill", "--address", f"{machine.ip}:50051", "--duration", "2s", "--out", "/report")
    done = run("docker", "run", "--rm", "--network", "host", "-v", f"{report}:/report", IMAGE, *drill)
    assert "linearizable: " in done.stdout
    assert json.loads((report / "report.json").read_text())["passed"]


def test_docker_exec_finds_the_secret_in_any_data_directory(machines: list[Machine]) -> None:
    machine = machines[0]
    run(
        *("docker", "run", "-d", "--name", machine.name, "--network", "none", IMAGE),
        *("--raftDataDir", "/var/lib/elastickv/n1", "--redisRequirePass", "sesame"),
    )
    digest = ("docker", "exec", machine.name, "/app", "status", "--digest", "--wait=60s", "--stable=0s")
    wait_until(lambda: run(*digest, check=False).returncode == 0, "the node gives its digest")


def test_a_wrong_flag_causes_exit_code_2(image: dict[str, Any]) -> None:
    done = container(IMAGE, "/app", "--adress", "127.0.0.1:1", check=False)
    assert done.returncode == 2
    assert "did you mean --address" in done.stderr


BUILD_WITHOUT_COMPRESSION = """
import sys, zlib
compressor = zlib.compressobj
zlib.compressobj = lambda level, *more: compressor(0, *more)
sys.path.insert(0, "images")
import build
sys.exit(build.main())
"""


def test_an_archive_contains_the_image_that_was_built(image: dict[str, Any], tmp_path: Path) -> None:
    """Compression would take most of the time. The Molecule scenario `default` loads a compressed archive."""
    run(sys.executable, "-c", BUILD_WITHOUT_COMPRESSION, "--archive", str(tmp_path), timeout=900)
    identity = inspect(IMAGE, "image")["Id"]
    done = subprocess.run(["sha256sum", "-c", "SHA256SUMS"], cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    (archive,) = tmp_path.glob("elastickv-*.tar.gz")
    loaded = run("docker", "load", "-i", str(archive)).stdout
    assert "elastickv:latest" in loaded
    assert f"localhost/elastickv:{__version__}" in loaded
    assert inspect(IMAGE, "image")["Id"] == identity


def test_a_build_keeps_a_new_image_that_has_no_tag_yet(image: dict[str, Any], tmp_path: Path) -> None:
    """The build of another checkout is about to tag it."""
    (tmp_path / "Dockerfile").write_text(f"FROM {IMAGE}\nLABEL test={PREFIX}\n")
    untagged = run("docker", "build", "--quiet", str(tmp_path)).stdout.strip()
    try:
        run(sys.executable, "-c", "import sys; sys.path[0] = 'images'; import build; build.remove_former_images()")
        assert "org.elastickv.inputs" in inspect(untagged, "image")["Config"]["Labels"]
    finally:
        run("docker", "rmi", untagged, check=False)
