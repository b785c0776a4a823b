"""`elastickv demo`: its directory, its errors, and that no node outlives it. tests/docs follows docs/try.md with it."""

import json
import os
import re
import signal
import socket
import subprocess
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest
import redis

from elastickv.tools.demos.ports import reserve_free_ports
from tests.kit.eventually import wait_until
from tests.kit.forks import Fork, elastickv
from tests.kit.tools import program

pytestmark = pytest.mark.e2e


class Demo(Fork):
    def __init__(self, flags, output, environment):
        self._output = output
        output.touch()
        super().__init__(["demo", *flags], stdout=output, stderr=output, env=environment)

    @property
    def shown(self):
        return self._output.read_text()

    def until(self, text):
        wait_until(lambda: text in self.shown or self.poll() is not None, f"the demo prints {text}")
        assert text in self.shown
        return self

    def ready(self):
        return self.until("Press Ctrl-C")

    @property
    def directory(self):
        return Path(re.match(r"Starting \d nodes in (.*)", self.shown)[1])

    def client(self, node_id):
        host, port = re.search(rf"^{node_id} +(\S+):(\d+) ", self.shown, re.MULTILINE).groups()
        return redis.Redis(host, int(port), socket_timeout=60)

    def node_pids(self):
        return [int(file.read_text()) for file in sorted(self.directory.glob("*.pid"))]


@pytest.fixture
def start(tmp_path):
    """Start a demo, whose temporary directory is in `tmp_path`."""
    demos = []
    environment = os.environ | {
        "TMPDIR": str(tmp_path),
        "ELASTICKV_ELECTION_TIMEOUT": "1s",
        "ELASTICKV_REQUEST_TIMEOUT": "30s",
        "ELASTICKV_REDIS_REQUIRE_PASS": "meant for another cluster",
    }

    def start_demo(*flags):
        demos.append(Demo(flags, tmp_path / f"output-{len(demos)}", environment))
        return demos[-1]

    yield start_demo
    for demo in demos:
        demo.kill()
        demo.wait()


def is_running(pid):
    """A zombie does not run. It remains if the first process of a container does not collect orphans."""
    with suppress(FileNotFoundError, ProcessLookupError):
        is_zombie = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] == "Z"
        return not is_zombie or len(os.listdir(f"/proc/{pid}/task")) > 1
    return False


def refusal(code, *words):
    done = elastickv("demo", *words)
    assert (done.returncode, done.stdout) == (code, ""), done.stderr
    return done.stderr


def test_five_nodes_and_the_commands_that_the_demo_prints(start):
    demo = start("--nodes=5").ready()
    assert len(demo.node_pids()) == 5
    assert os.listdir(f"/proc/{demo.pid}/task") == [str(demo.pid)], "a fork is only safe without further threads"

    # The AWS CLI is expensive, and tests/docs runs it. `elastickv` is found only through the demo's variables.
    commands = [line for line in re.findall(r"^  (.*)", demo.shown, re.MULTILINE) if not line.startswith("aws ")]
    environment = {"PATH": f"{Path(program('redis-cli')).parent}:/bin", "PYTHONPATH": str(Path(__file__).parents[2])}
    done = subprocess.run(["sh", "-ec", "\n".join(commands)], env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "5 of 5 nodes answer; 2 more may fail" in done.stdout
    assert '{"title":"The Time Machine",' in done.stdout
    assert '1\nbook:2\n$\n{"title":"The Machine Stops",' in done.stdout
    assert re.search(r"the leader\n1\nn1 runs again, as process \d+\n$", done.stdout)

    pids = demo.node_pids()
    assert list(map(is_running, pids)) == [True] * 5
    demo.send_signal(signal.SIGHUP)
    assert demo.wait(60) == 0, demo.shown
    assert not any(map(is_running, pids))
    assert not demo.directory.exists()


def test_a_directory_keeps_its_cluster_and_no_node_outlives_the_command(start, tmp_path):
    directory = tmp_path / ("too long for the address of a socket, with spaces " * 3).strip()
    demo = start("--dir", directory).ready()
    with demo.client("n2") as client:
        assert client.set("kept", "yes")
        assert client.delete("book:1") == 1
    assert "another demo runs in" in refusal(1, "--dir", directory)
    assert 'no node "n4", only n1, n2, n3' in refusal(2, "restart", "n4", "--dir", directory)

    os.kill(demo.node_pids()[2], signal.SIGKILL)
    demo.until(f"n3 was ended by signal 9. To start it again: elastickv demo restart n3 --dir '{directory}'\n")
    elastickv("demo", "restart", "n3", "--dir", directory, check=True)
    pids = demo.node_pids()
    assert list(map(is_running, pids)) == [True] * 3
    demo.kill()
    wait_until(lambda: not any(map(is_running, pids)), "the nodes have ended")
    assert "no demo runs in" in refusal(1, "restart", "n1", "--dir", directory)
    assert "--nodes is 5, but the cluster in" in refusal(2, "--nodes=5", "--dir", directory)

    again = start("--dir", directory).ready()
    with again.client("n3") as client:
        assert client.get("kept") == b"yes"
        assert [client.exists(key) for key in ("book:1", "book:2")] == [0, 1], "the samples are written only once"
    first_pid = again.node_pids()[0]
    elastickv("demo", "restart", "n1", "--dir", directory, check=True)
    assert not is_running(first_pid)

    pids = again.node_pids()
    again.terminate()
    assert again.wait(60) == 0, again.shown
    assert not any(map(is_running, pids))
    assert again.node_pids() == []
    assert "node stopped" in (directory / "n2.log").read_text()


def test_an_interrupted_start_leaves_nothing(start):
    demo = start().until("Starting")
    wait_until((demo.directory / "n2.log").exists)
    pid = demo.node_pids()[0]
    demo.send_signal(signal.SIGINT)
    assert demo.wait(60) == 0, demo.shown
    assert not is_running(pid)
    assert not demo.directory.exists()


def test_a_taken_port_and_a_node_that_cannot_start(start, tmp_path):
    with ExitStack() as reservations:
        second = reserve_free_ports(3, reservations)[1]
        directory = tmp_path / "earlier"
        directory.mkdir()
        (directory / "demo.json").write_text(
            json.dumps({"nodes": 3, "base_port": second.base_port, "has_samples": True})
        )
        with socket.create_server(("127.0.0.1", second.grpc_port)):
            assert f"another program uses {second.grpc_address}, which belongs to n2" in refusal(1, "--dir", directory)

        (directory / "n2").mkdir()
        (directory / "n2/identity.json").write_text("damaged")
        demo = start("--dir", directory)
        assert demo.wait(120) == 1
    assert re.search(r"n2 has failed with exit code 1 while .*\n.*identity.json is damaged", demo.shown)
    assert demo.node_pids() == []


@pytest.mark.parametrize(
    ("name", "error"),
    [
        ("notes.txt", 'contains files that are not from a demo, such as "notes.txt"'),
        ("demo.json", "is not from a demo"),
    ],
)
def test_a_directory_with_other_files_is_left_alone(name, error, tmp_path):
    (tmp_path / name).write_text("[]")
    assert error in refusal(2, "--dir", tmp_path)
    assert {file.name: file.read_text() for file in tmp_path.iterdir()} == {name: "[]"}


def test_an_invalid_variable_is_refused_before_anything_is_created(tmp_path):
    done = elastickv("demo", "--dir", tmp_path / "new", env={"ELASTICKV_LOG_LEVEL": "loud"})
    assert done.returncode == 2
    assert 'invalid value "loud" for environment variable ELASTICKV_LOG_LEVEL' in done.stderr
    assert list(tmp_path.iterdir()) == []
