"""What another user of the machine can read: files and the process list."""

import os
import re
import shutil
import socket
import stat
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path

import pytest
import redis

from tests.formats import released
from tests.kit.clusters.local_cluster import REPOSITORY
from tests.kit.eventually import wait_until
from tests.kit.forks import Running, elastickv

pytestmark = pytest.mark.e2e
NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as another user")


@pytest.fixture
def public():
    """A directory that everybody can enter, and the most careless umask."""
    former = os.umask(0)
    with tempfile.TemporaryDirectory() as directory:
        Path(directory).chmod(0o755)
        yield Path(directory)
    os.umask(former)


def open_to_others(directory):
    return sorted(str(path.relative_to(directory)) for path in directory.rglob("*") if path.lstat().st_mode & 0o077)


def readable_by_nobody(directory):
    done = subprocess.run([*NOBODY, "find", "-L", directory, "-type", "f", "-readable"], capture_output=True, text=True)
    return sorted(Path(line).name for line in done.stdout.splitlines())


@needs_root
@pytest.mark.parametrize("version", [0, 7])
def test_the_first_start_closes_the_directory_of_an_earlier_release(version, public, tmp_path):
    released.unpack(version, tmp_path)
    cluster = released.cluster_of(version, public, forks=True)
    node = cluster.nodes[0]
    data = shutil.copytree(tmp_path / "stopped/n1", node.data_dir)
    shutil.copytree(data / "state", data / "aside-1/state")
    (data / "log").rename(public / "disk")
    (data / "log").symlink_to(public / "disk")
    (data / "notes").write_text("not a file of the node")
    (data / "state/link").symlink_to(data / "notes")
    data.chmod(0o777)
    audit = data / "audit"
    audit.write_text("")
    node.own_flags = ["--auditLogFile", str(audit)]
    assert readable_by_nobody(data).count("data.mdb") >= 2
    try:
        node.start()
        cluster.wait_until(lambda: node.http("/healthz")[0], "the node answers")
    finally:
        cluster.kill()
    assert readable_by_nobody(data) == ["notes"]
    assert stat.S_IMODE(data.stat().st_mode) == 0o775
    # This is how the shell of an operator expands `sudo rm -rf directory/*`.
    listed = subprocess.check_output([*NOBODY, "sh", "-c", f"echo {data}/*"], text=True).split()
    assert sorted(map(Path, listed)) == sorted(data.iterdir())


@needs_root
def test_a_node_starts_on_a_mount_point_of_another_owner_and_its_files_there_are_private(public, make_cluster):
    cluster = make_cluster(1, started=False)
    (node,) = cluster.nodes
    node.data_dir, node.log_path = public / "data", cluster.root.with_name("log")
    for path in (node.data_dir / "log", node.data_dir / "state"):
        path.mkdir(parents=True)
        os.chown(path, 1, 1)
    node.launcher = ["setpriv", "--bounding-set=-fowner"]
    cluster.start()
    cluster.wait_until_ready()
    assert (open_to_others(node.data_dir), readable_by_nobody(node.data_dir)) == (["log", "state"], [])


def test_all_that_a_node_and_the_subcommands_create_is_private(public, make_cluster):
    cluster = make_cluster(1, started=False, extra_flags=["--auditLogFile", str(public / "audit")])
    (node,) = cluster.nodes
    node.data_dir, node.log_path = public / "data", cluster.root.with_name("log")
    node.launcher = ["env"]  # a fork would have the umask of the first test
    cluster.start()
    cluster.wait_until_ready()
    with node.redis() as client:
        client.set("key", "value")

    def run(*words):
        return subprocess.Popen([sys.executable, "-m", "elastickv", *words], cwd=REPOSITORY)

    member = ["--address", node.address, "--raftDataDir", node.data_dir]
    assert run("defrag", "--rewrite", *member).wait() == 0
    with run("archive", public / "new/archive", *member) as archiver:
        try:
            wait_until(lambda: list(public.glob("new/archive/*/*.backup")), "the archive has a backup")
        finally:
            archiver.terminate()
    for words in (
        ["backup", public / "backup", *member],
        ["export", public / "dump.rdb", "--redisAddress", node.redis_address],
        ["restore", public / "backup", "--raftId=n1", "--raftDataDir", public / "restored/data"],
    ):
        assert run(*words).wait() == 0
    assert open_to_others(public) == ["data"]  # the test has made it


@pytest.mark.parametrize(("directory", "shared"), [(0o755, 0o600), (0o2775, 0o660), (0o1777, 0o666)])
def test_all_who_may_write_to_the_directory_of_an_archive_can_use_it(make_cluster, tmp_path, directory, shared):
    (node,) = make_cluster(1).nodes
    archive = tmp_path / "archive"
    archive.mkdir()
    archive.chmod(directory)
    with Running("archive", archive, "--address", node.address, "--raftDataDir", node.data_dir):
        wait_until(lambda: list(archive.glob("*/*.backup")), "the archive has a backup")
    assert {stat.S_IMODE((archive / name).stat().st_mode) for name in ("id", "id.lock", "lock")} == {shared}
    assert set(open_to_others(archive)) <= {"id", "id.lock", "lock"}


def command_lines(pid):
    """Return the arguments of a process and of its children."""
    children = [child for file in Path(f"/proc/{pid}/task").glob("*/children") for child in file.read_text().split()]
    return [Path(f"/proc/{process}/cmdline").read_bytes().split(b"\0")[:-1] for process in (pid, *children)]


def test_a_node_shows_no_secret_in_the_process_list_or_to_its_observers(make_cluster):
    flags = ["-redisRequirePass", "Kq7 öld", "--redisRequirePass=Kq7=ü", "--zone", "a", "--metricsToken", "Kq7"]
    cluster = make_cluster(1, forks=False, extra_flags=[*flags, "-metricsToken=Kq7t", "--logLevel=debug"])
    (node,) = cluster.nodes
    own, *children = command_lines(node.pid)
    assert "Kq7" not in str([own, children])
    assert own[-10:] == [
        node.flags()[-10].encode(),
        *b"-redisRequirePass ******** --redisRequirePass=****** --zone a --metricsToken ***".split(),
        *(b"-metricsToken=****", b"--logLevel=debug"),
    ]

    with node.redis(password="Kq7=ü", retry=None) as client, client.monitor() as monitor:
        client.config_set("slowlog-log-slower-than", 0)
        for line in (
            "AUTH Kq7",
            "AUTH default Kq7 Kq7",
            "AUHT Kq7",
            "HELLO 3 AUTH Kq7",
            "HELLO 3 AUTH default Kq7 Kq7",
            "CONFIG SET requirepas Kq7",
            "CONFIG SET requirepass Kq7 Kq7",
            "CONFIG SET masterauth Kq7 Kq7 Kq7",
            "ACL SETUSER ann Kq7",
            "ACL SETUSER ann >Kq7 Kq7",
            "ACL SETUSER ann #Kq7",
            "ACL SETUSER ann >Kq7",
            "MIGRATE localhost 1 key 0 1 AUTH Kq7",
        ):
            with suppress(redis.ResponseError, redis.AuthenticationError):
                client.execute_command(*line.split())
        client.echo("end")
        seen = list(iter(lambda: monitor.next_command()["command"], "ECHO end"))
        seen += [client.slowlog_get(100), client.acl_log(), client.info("everything")]
        client.execute_command("ACL", "SETUSER", "mover", "on", ">other", "+config|get")
        with node.redis(username="mover", password="other") as mover:
            seen.append(mover.config_get("*"))
        seen += [client.execute_command("ACL", "LIST"), node.status(), node.log_text()]
        assert re.findall(".{0,80}Kq7", str(seen)) == []
    assert "Kq7" not in elastickv("doctor", "--address", node.address).stdout


@pytest.mark.parametrize("tool", ["import", "compare"])
def test_a_subcommand_shows_no_password_of_a_url_in_the_process_list(tool):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(60)
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        words = [tool, f"redis://ann:Kq7@ü@{address}/0?password=Kq7", "--redisAddress", address]
        with subprocess.Popen([sys.executable, "-m", "elastickv", *words], cwd=REPOSITORY) as process:
            try:
                with silent.accept()[0]:
                    (own,) = command_lines(process.pid)
            finally:
                process.kill()
    assert own[-3].decode() == f"redis://**********@{address}/0?************"
