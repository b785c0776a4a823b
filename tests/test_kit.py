"""The tests do not pass without having run, and do not fail because the machine is slow."""

import os
import re
import shutil
import socket
import subprocess
import sys
from pathlib import Path

from elastickv.admin.client import AdminClient
from tests.kit.clients.socket_client import connected
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster
from tests.kit.clusters.redis_node import RedisNode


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


def test_the_table_of_make_test_shows_skips_and_failures(tmp_path: Path) -> None:
    """In this Makefile, `core` skips two tests, and `e2e-playbooks` fails in the background."""
    (tmp_path / ".ci").mkdir()
    shutil.copy(REPOSITORY / ".ci" / "test", tmp_path / ".ci")
    (tmp_path / "test_it.py").write_text(
        "import pytest\n@pytest.mark.parametrize('n', [1, 2])\ndef test_it(n):\n    pytest.skip('needs root')\n"
    )
    (tmp_path / "Makefile").write_text(
        "static simulation compiled compiled-seeds e2e-nodes:\n\ttrue\ne2e-playbooks:\n\tfalse\n"
        f"core:\n\t{sys.executable} -m pytest -p tests.conftest -p pytest_asyncio.plugin test_it.py\n"
    )
    environment = os.environ | {"PYTHONPATH": str(REPOSITORY), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "MAKEFLAGS": ""}
    done = subprocess.run([tmp_path / ".ci" / "test"], env=environment, capture_output=True, text=True)
    assert re.search(r"^core .* passed\n +2 skipped: needs root\ncompiled ", done.stdout, re.MULTILINE), done.stdout
    assert (done.returncode, done.stdout.splitlines()[-1]) == (1, "Failed: e2e-playbooks")


def test_nothing_imports_a_test_file() -> None:
    """What several tests need belongs in tests/kit, or in a module beside them."""
    imports_a_test = re.compile(r"^ *(?:from|import) tests\b(?:[^(\n]*|.*\([^)]*)\btest_\w+", re.MULTILINE)
    assert imports_a_test.search("from tests.kv.test_view import play")
    assert imports_a_test.search("from tests.kv import (\n    test_view,\n)")
    files = (REPOSITORY / "tests").rglob("*.py")
    assert [file for file in files if imports_a_test.search(file.read_text(encoding="utf-8"))] == []
