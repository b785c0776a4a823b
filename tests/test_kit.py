"""The tests do not pass without having run, and do not fail because the machine is slow."""

import os
import re
import shutil
import socket
import subprocess
import sys
from pathlib import Path

import pytest
import redis

from elastickv.admin.client import AdminClient
from tests.kit import parts, tools
from tests.kit.clients.socket_client import connected
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import attempt
from tests.kit.ports import free_port
from tests.kit.references.redis_server import running_redis_server


def test_an_attempt_that_times_out_does_not_end_a_wait(tmp_path: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as paused:
        slow = [f"127.0.0.1:{paused.getsockname()[1]}"]

        def answers() -> bool:
            if slow:
                with AdminClient(slow.pop(), 0.05) as client:
                    client.report()
            return True

        LocalCluster(tmp_path).wait_until(answers, "an answer")
    assert not slow


def test_a_server_that_does_not_listen_yet_does_not_end_a_wait_but_a_wrong_password_does():
    with redis.Redis("127.0.0.1", free_port(), retry=None) as early:
        assert not attempt(early.ping)
    with running_redis_server("--requirepass", "right") as server:
        wrong = redis.Redis(server.host, server.port, password="wrong", retry=None)
        with wrong, pytest.raises(redis.AuthenticationError):
            attempt(wrong.ping)


async def test_a_reply_that_is_due_ends_the_silence() -> None:
    async with RedisNode() as node, connected(node.port) as client:
        client.send("BLPOP k 60")
        assert await client.silent(30)
        assert not await client.silent(31)
        await client.expect("*-1")
        for command, reply in ("PING", "+PONG"), ("QUIT", "+OK"):
            client.send(command)
            assert not await client.silent()
            await client.expect(reply)
        assert not await client.silent()


def test_the_table_of_the_phases_shows_skips_and_failures(tmp_path: Path) -> None:
    """In this Makefile, `quick` has tests with each outcome, and `e2e-playbooks` fails without a test."""
    (tmp_path / ".ci").mkdir()
    shutil.copy(REPOSITORY / ".ci" / "test", tmp_path / ".ci")
    (tmp_path / "test_it.py").write_text(
        "import pytest\n@pytest.mark.parametrize('n', [1, 2])\ndef test_it(n):\n    pytest.skip('needs root')\n"
        "@pytest.fixture\ndef leak():\n    yield\n    raise OSError\n"
        "def test_leak(leak):\n    pass\ndef test_good():\n    pass\n"
    )
    (tmp_path / "Makefile").write_text(
        "static core simulation compiled compiled-seeds deployment endurance e2e-nodes:\n\ttrue\n"
        "e2e-playbooks:\n\tfalse\n"
        f"quick:\n\t{sys.executable} -m pytest -p tests.kit.results test_it.py\n"
    )
    environment = os.environ | {"PYTHONPATH": str(REPOSITORY), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "MAKEFLAGS": ""}
    done = subprocess.run([tmp_path / ".ci" / "test", "quick", "rest"], env=environment, capture_output=True, text=True)
    quick = r"^quick .* FAILED\n +failed: test_it.py::test_leak\n +2 skipped: needs root\nstatic .* passed$"
    assert re.search(quick, done.stdout, re.MULTILINE), done.stdout
    assert re.search(r"^e2e-playbooks .* FAILED\n +failed: make e2e-playbooks$", done.stdout, re.MULTILINE)
    assert (done.returncode, done.stdout.splitlines()[-1]) == (1, "1 passed, 2 failed, 2 skipped")


def test_the_most_specific_entry_chooses_the_part_of_a_test() -> None:
    entries = parts.read_entries("tests/a  # why\n!tests/a/test_b.py\n\ntests/a/test_b.py::test_c\n")
    expected = {
        "tests/a/test_a.py::test_c": "rest",
        "tests/a/test_b.py::test_c[1]": "rest",
        "tests/a/test_b.py::test_cheap": "quick",
        "tests/ab/test_a.py::test_c": "quick",
    }
    assert {test: parts.part_of(test, entries) for test in expected} == expected
    paths = ["tests", "tests/a", "tests/a/test_a.py", "tests/a/test_b.py", "tests/ab"]
    assert [parts.has_listed_tests("quick", path, entries) for path in paths] == [True, True, False, True, True]
    assert [parts.has_listed_tests("rest", path, entries) for path in paths] == [True, True, True, True, False]


def test_an_entry_of_the_slow_tests_names_a_function_or_its_cases() -> None:
    pattern = parts.pattern_of(["a.py::test_a", "a.py::test_b[1-*]"])
    tests = ["test_a", "test_a[2]", "test_ab", "test_b[1-x]", "test_b[11-x]", "test_b"]
    assert [test for test in tests if pattern.match(f"a.py::{test}")] == ["test_a", "test_a[2]", "test_b[1-x]"]


def test_each_entry_of_the_parts_names_something_that_exists() -> None:
    for entry in (*parts.ENTRIES, *parts.SLOW_ENTRIES):
        path, _, test = entry.partition("[")[0].partition("::")
        assert (REPOSITORY / path).exists(), entry
        assert test in ("", "*") or f"def {test}(" in (REPOSITORY / path).read_text(encoding="utf-8"), entry


def test_a_quick_test_cannot_use_a_program_that_its_setup_lacks(tmp_path: Path) -> None:
    """apt-get stands for a program that the machine has, and node for one that `make setup` adds to .venv."""
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode:
        pytest.skip("this user may not create mount namespaces")
    for name in "venv/bin/node", "venv/bin/grpcurl", "elsewhere/restic":
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).symlink_to("/bin/true")
    (tmp_path / "venv/bin/python").symlink_to(sys.executable)
    (tmp_path / "test_it.py").write_text("import subprocess\ndef test_it():\n    subprocess.run('/usr/bin/apt-get')\n")
    script = f"type -P git grpcurl node restic sed; {sys.executable} -m pytest -p tests.kit.parts test_it.py"
    environment = os.environ | {"PYTHONPATH": str(REPOSITORY), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    environment["PATH"] += f":{tmp_path}/elsewhere"
    command = [REPOSITORY / ".ci/hide-programs", "venv", "bash", "-c", script]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True)
    assert re.findall(r"^/\S*/(\w+)$", done.stdout, re.MULTILINE) == ["git", "grpcurl", "sed"], done.stderr
    assert "No such file or directory: '/usr/bin/apt-get'" in done.stdout
    assert tools.HIDDEN_ADVICE in done.stdout


def test_nothing_imports_a_test_file() -> None:
    """What several tests need belongs in tests/kit, or in a module beside them."""
    imports_a_test = re.compile(r"^ *(?:from|import) tests\b(?:[^(\n]*|.*\([^)]*)\btest_\w+", re.MULTILINE)
    assert imports_a_test.search("from tests.kv.test_view import play")
    assert imports_a_test.search("from tests.kv import (\n    test_view,\n)")
    files = (REPOSITORY / "tests").rglob("*.py")
    assert [file for file in files if imports_a_test.search(file.read_text(encoding="utf-8"))] == []
