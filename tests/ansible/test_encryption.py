"""Tests the module elastickv_encryption with the real fscrypt. test_encrypted_cluster.py runs the playbooks."""

import errno
import fcntl
import os
import subprocess
from contextlib import contextmanager
from itertools import count

import pytest

from elastickv.storage.io.encryption import has_fscrypt
from tests.ansible.plugins import filters, module, module_utils, run_module
from tests.kit.disk_image import disk_image
from tests.kit.forks import elastickv
from tests.kit.small_disk import mounted
from tests.kit.tools import program

KEY, NEW_KEY = "the first key: $HOME 'a' \\n é", "the-second-key-of-the-test"
MARK = "marked-value-of-the-test"


class Node:
    def __init__(self, disk):
        self.disk = disk
        self.paths = {f"{name}_path": disk.path / name for name in ("data", "config", "scratch", "archive")}
        self.data, self.config = disk.path / "data", disk.path / "config"

    def attempt(self, step, check_mode=False, **changes):
        options = {"step": step, "container": "elastickv-test", "key": KEY} | self.paths | changes
        return run_module("elastickv_encryption", check_mode, **{name: str(value) for name, value in options.items()})

    def run(self, step, **changes):
        result = self.attempt(step, **changes)
        assert not result.get("failed"), result["msg"]
        return result

    def states(self):
        return set(self.run("check")["states"].values())

    def add_plain_data(self):
        (self.data / "log").mkdir(parents=True)
        (self.data / "log" / "segment").write_text("old data")


@pytest.fixture
def node(tmp_path, monkeypatch):
    """fscrypt gets its own settings, with a fast hash."""
    with disk_image(tmp_path / "disk", 32) as disk:
        monkeypatch.setenv("FSCRYPT_CONF", str(tmp_path / "fscrypt.conf"))
        monkeypatch.setenv("FSCRYPT_ROOT_MNT", str(disk.path))
        monkeypatch.setattr(module("elastickv_encryption"), "MACHINE_LOCK", str(tmp_path / "lock"))
        monkeypatch.setattr(module_utils("elastickv_docker"), "SOCKET", str(tmp_path / "no-engine"))
        subprocess.run([program("fscrypt"), "setup", "--quiet", "--time=1ms"], check=True)
        yield Node(disk)


def lock(node):
    """Unlike a remount, this also works while the mount namespace of another test has a copy of the mount."""
    subprocess.run(["fscrypt", "lock", "--quiet", node.data], check=True)


def test_the_disk_has_neither_the_data_nor_the_key(node):
    assert node.run("prepare", check_mode=True)["changed"]
    assert node.states() == {"missing"}
    for path in node.run("prepare")["states"]:
        (node.disk.path / path / MARK).write_text(MARK)
    (node.config / "backup.env").write_text(MARK)
    assert not node.run("prepare")["changed"]
    assert (node.disk.count(MARK), node.disk.count(KEY)) == (0, 0)
    (node.disk.path / "control").write_text(MARK)
    assert node.disk.count(MARK) == 1


def test_a_node_recognises_whether_all_its_data_are_encrypted(node):
    assert not has_fscrypt(node.data)
    node.run("prepare")
    assert has_fscrypt(node.data)
    assert has_fscrypt(node.data / "not created yet")
    (node.data / "log").symlink_to(node.disk.path)
    assert not has_fscrypt(node.data)


def test_a_locked_node_says_so_and_only_its_key_unlocks_it(node):
    node.run("prepare")
    (password := node.config / "secrets" / "password").write_text("secret")
    lock(node)
    for flags in ([], [f"--redisRequirePassFile={password}"]):
        ended = elastickv("serve", "--raftId=n1", "--raftBootstrap", f"--raftDataDir={node.data}", *flags)
        assert ended.returncode == 1
        assert "locked: data directory" in ended.stderr
        assert "Traceback" not in ended.stderr
    assert module("elastickv_host").data_state(str(node.data)) == {"state": "locked"}
    assert f"locked: {node.data}" in node.attempt("convert")["msg"]
    assert "does not open" in node.attempt("unlock", key=NEW_KEY)["msg"]
    assert node.states() == {"locked"}
    assert node.run("unlock", key_command="exit 1")["changed"]
    assert password.read_text() == "secret"
    assert os.listdir(node.data) == []


def test_a_wrong_key_is_recognised_in_any_locale(node, tmp_path, monkeypatch):
    """Debian's fscrypt has no translations, so a script imitates a version that has them."""
    node.run("prepare")
    lock(node)
    (script := tmp_path / "fscrypt").write_text(
        f'#!/bin/sh\n[ "$LC_ALL" = C ] && exec {program("fscrypt")} "$@"\n'
        f'{program("fscrypt")} "$@" 2>/dev/null || {{ echo falsches Passwort >&2; exit 1; }}\n'
    )
    script.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    monkeypatch.setenv("LC_ALL", "C.UTF-8")
    monkeypatch.setenv("LANGUAGE", "de")
    assert node.run("unlock", key=NEW_KEY, previous_key=KEY)["changed"]


def test_rotation(node):
    node.run("prepare")
    assert "does not open" in node.attempt("rotate", key=NEW_KEY)["msg"]
    both = {"key": NEW_KEY, "previous_key": KEY}
    lock(node)
    node.run("unlock", **both)
    assert "previous encryption key is still in use" in node.run("check", **both)["notices"][0]
    assert node.run("rotate", check_mode=True, **both)["changed"]
    assert [node.run("rotate", **both)["changed"] for _ in range(2)] == [True, False]
    lock(node)
    assert "does not open" in node.attempt("unlock")["msg"]
    assert set(node.run("unlock", key="", key_command=f"echo {NEW_KEY}")["states"].values()) == {"encrypted"}


def test_existing_files_keep_their_content_owner_and_mode(node):
    node.add_plain_data()
    node.data.chmod(0o750)
    os.chown(node.data, 10001, 10001)
    node.config.mkdir()
    (node.config / "backup.env").write_text("settings")
    assert node.run("prepare")["pending"] == [str(node.data)]
    with (node.data / "LOCK").open("w") as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        assert "a process uses it" in node.attempt("convert")["msg"]
    assert node.run("convert")["pending"] == []
    assert (node.data.stat().st_uid, node.data.stat().st_mode & 0o777) == (10001, 0o750)
    assert (node.data / "log" / "segment").read_text() == "old data"
    assert (node.config / "backup" / "backup.env").read_text() == "settings"
    node.run("remove")
    assert (node.data / "log" / "segment").read_text() == "old data"


def test_a_conversion_may_be_interrupted_after_each_program_that_changes_the_disk(node, monkeypatch):
    node.add_plain_data()
    node.run("prepare")
    fscrypt = module_utils("elastickv_fscrypt").Fscrypt
    run, left = fscrypt.run, 0

    def run_and_interrupt(self, *words, **options):
        nonlocal left
        output = run(self, *words, **options)
        if {"encrypt", "cp", "sync"} & set(words[:2]) and not (left := left - 1):
            raise KeyboardInterrupt
        return output

    monkeypatch.setattr(fscrypt, "run", run_and_interrupt)
    for moment in count(1):
        left = moment
        try:
            node.run("convert")
            break
        except KeyboardInterrupt:
            assert (node.data / "log" / "segment").read_text() == "old data"
    assert moment == 6
    assert node.states() == {"encrypted"}
    assert (node.data / "log" / "segment").read_text() == "old data"
    assert list(node.disk.path.glob(".*.encrypting")) == []


def test_unfit_places_and_keys_are_refused_before_any_change(node, tmp_path):
    def refusal(**changes):
        return node.attempt("prepare", **changes)["msg"]

    with disk_image(tmp_path / "old", 16, "^encrypt") as old, mounted(tmp_path / "memory", 1) as memory:
        assert "tune2fs -O encrypt /dev/loop" in refusal(data_path=old.path / "data")
        assert "is on tmpfs, which cannot encrypt" in refusal(scratch_path=memory.path / "scratch")
    assert "is a mount point" in refusal(data_path=node.disk.path)
    assert "is inside of" in refusal(scratch_path=node.data / "scratch")
    assert "at least 20 printable characters" in refusal(key="short")
    assert "failed with status 3: no TPM" in refusal(key_command="echo no TPM >&2; exit 3")
    assert "prints another key" in refusal(key_command=f"echo {NEW_KEY}")
    node.add_plain_data()
    (node.data / "large").write_bytes(bytes(16 << 20))
    assert "free some space" in refusal()
    (node.data / "state").symlink_to(tmp_path)
    assert "is a link or a mount point" in refusal()
    (tmp_path / "fscrypt.conf").write_text("{}")
    assert "policies of version 1" in refusal()
    assert sorted(os.listdir(node.disk.path)) == [".fscrypt", "data", "lost+found"]


def test_a_key_is_tried_without_a_change_of_the_disk(node):
    node.run("prepare")
    (protector,) = (node.disk.path / ".fscrypt" / "protectors").iterdir()
    before = protector.read_bytes()
    assert node.run("check")["problems"] == []
    assert protector.read_bytes() == before
    assert "does not open" in node.run("check", check_mode=True, key=NEW_KEY)["problems"][0]
    lock(node)
    subprocess.run(["mount", "-o", "remount,ro", node.disk.path], check=True)
    assert set(node.run("try_key")["states"].values()) == {"locked"}
    assert "could leave the node locked: the encryption key does not" in node.attempt("try_key", key=NEW_KEY)["msg"]
    node.run("unlock")
    assert node.run("check")["problems"] == []
    assert "is read-only" in node.attempt("prepare", scratch_path=node.disk.path / "new")["msg"]


@contextmanager
def bound(directory, target):
    for path in (directory, target):
        path.mkdir()
    subprocess.run(["mount", "--bind", directory, target], check=True)
    try:
        yield target
    finally:
        subprocess.run(["umount", "--lazy", target], check=True)


def test_the_directories_may_be_below_a_bind_mount(node, tmp_path):
    with bound(node.disk.path / "lib", tmp_path / "lib") as lib:
        node.data = node.paths["data_path"] = lib / "data"
        node.run("prepare")
        lock(node)
        assert set(node.run("unlock")["states"].values()) == {"encrypted"}


def test_a_file_system_of_which_only_parts_are_mounted_is_refused(node, tmp_path):
    with (
        disk_image(tmp_path / "other", 16) as other,
        bound(other.path / "lib", tmp_path / "lib") as lib,
        bound(other.path / "srv", tmp_path / "srv"),
        mounted(tmp_path / "memory", 1) as memory,
    ):
        subprocess.run(["mount", "--bind", memory.path, other.path], check=True)  # hides the whole file system
        try:
            assert "only parts of /dev/loop" in node.run("check", data_path=lib / "data")["problems"][0]
        finally:
            subprocess.run(["umount", "--lazy", other.path], check=True)


def test_an_interrupted_setup_of_fscrypt_is_repeated(node, tmp_path, monkeypatch):
    fscrypt = module_utils("elastickv_fscrypt").Fscrypt
    run = fscrypt.run

    def run_with_fast_hash(self, *words, **options):
        return run(self, *("--time=1ms" if word.startswith("--time=") else word for word in words), **options)

    monkeypatch.setattr(fscrypt, "run", run_with_fast_hash)
    (tmp_path / "fscrypt.conf").write_text('{"source": ')
    assert "fscrypt.conf is damaged" in node.attempt("prepare")["msg"]
    (tmp_path / "fscrypt.conf").write_text("")
    assert node.run("prepare")["pending"] == []
    lock(node)
    (tmp_path / "fscrypt.conf").write_text("")
    assert node.run("unlock")["changed"]


@pytest.mark.parametrize(
    ("fstype", "refusal", "files", "cause"),
    [
        ("ext4", errno.EOPNOTSUPP, ["features/lazy_itable_init"], "without CONFIG_FS_ENCRYPTION"),
        ("xfs", errno.ENOTTY, ["config"], "without CONFIG_FS_ENCRYPTION"),
        ("xfs", errno.ENOTTY, [], "is on xfs"),
        ("ext4", errno.ENOTTY, ["features/encryption"], "use Linux 5.4"),
        ("ext4", errno.EIO, ["features/encryption"], "Input/output error"),
    ],
)
def test_a_kernel_that_cannot_encrypt_is_named(tmp_path, monkeypatch, fstype, refusal, files, cause):
    monkeypatch.setattr(module_utils("elastickv_encryption_state"), "EXT4_FEATURES", tmp_path / "features")
    monkeypatch.setattr(module_utils("elastickv_encryption_state"), "KERNEL_CONFIGURATION", tmp_path / "config")
    for name in files:
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text("CONFIG_EXT4_FS=m\n# CONFIG_FS_ENCRYPTION is not set\n")
    mount = module_utils("elastickv_fscrypt").Mount("/", "/dev/vda1", fstype, "/", "254:1", False)
    assert cause in module("elastickv_encryption").why_unsupported("/data", mount, refusal)


@pytest.fixture
def systemd(tmp_path, monkeypatch):
    """Scripts imitate systemd, whose services lack the caller's variables. `make encryption` has the real one."""
    (units := tmp_path / "units" / "multi-user.target.wants").mkdir(parents=True)
    scripts = {"systemd-run": "exec env -i /bin/sh", "systemctl": f'ln -sf "../$2" {units}'}
    for name, text in scripts.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    monkeypatch.setattr(module_utils("elastickv_unlock_service"), "UNITS", str(units.parent))
    monkeypatch.setattr(module_utils("elastickv_unlock_service"), "has_systemd", lambda: True)
    return units.parent


def test_a_key_command_that_works_only_after_a_login_is_refused_but_still_unlocks(node, systemd, monkeypatch):
    monkeypatch.setenv("FROM_THE_LOGIN", KEY)
    command = {"key": "", "key_command": "printenv FROM_THE_LOGIN"}
    assert "it ran as it will at boot" in node.attempt("prepare", **command)["msg"]
    node.run("prepare")
    lock(node)
    assert node.run("unlock", **command)["changed"]
    monkeypatch.setattr(module_utils("elastickv_unlock_service"), "COMMAND_SECONDS", 0.1)
    assert "has not ended within 0.1 s" in node.attempt("try_key", key_command="sleep 60")["msg"]
    (systemd.parent / "systemd-run").write_text("#!/bin/sh\necho Failed to connect to bus >&2; exit 1\n")
    assert "because systemd-run fails: Failed to connect to bus" in node.attempt("prepare", **command)["msg"]


def test_a_service_that_would_not_unlock_the_node_is_noticed(node, systemd):
    command, unit = {"key": "", "key_command": f"echo {NEW_KEY}"}, systemd / "elastickv-test-unlock.service"
    node.run("prepare", key=NEW_KEY)
    for damage in (
        lambda: None,
        (systemd / "multi-user.target.wants" / unit.name).unlink,
        lambda: unit.write_text(unit.read_text().replace("User=root\n", "")),
    ):
        damage()
        assert node.run("check", **command)["service_outdated"]
        node.run("prepare", **command)
        assert not node.run("check", **command)["service_outdated"]


def test_no_cluster_is_created_beside_locked_data():
    seen = {"reachable": True, "data": {"state": "locked"}, "marker": {}, "container": {}}
    nodes = [{"host": "n1", "id": "n1", "data_path": "/data"}]
    decision = filters("elastickv_decision").decide_for(nodes, {"n1": seen}, {"nodes": []}, False, [])
    assert not decision["bootstrap"]
    assert decision["refusals"][0].startswith("n1: locked: /data")
    assert filters("elastickv_report").container_states(nodes, {"n1": seen})["n1"].startswith("locked: /data")


@pytest.mark.parametrize(
    ("own", "words"),
    [
        ({"elastickv_encryption_key": KEY, "elastickv_undo_scratch_path": "/plain"}, "use elastickv_scratch_path"),
        ({"elastickv_encryption_key": None}, "has no value"),
        ({"elastickv_encryption_key": 123}, "put it in quotes"),
        ({"elastickv_encryption_previous_key": KEY}, "needs a new key"),
    ],
)
def test_mistakes_in_the_inventory(own, words):
    variables = own | {"inventory_hostname": "n1", "hostvars": {"n1": own}}
    [problem] = filters("elastickv_variables").variable_problems(variables, own)
    assert words in problem


def test_an_encrypted_node_needs_its_key_in_the_inventory():
    problems, seen = filters("elastickv_hosts").missing_key_problems, {"files": {"encrypted": "note"}}
    assert "the inventory has no key" in problems({}, "n1", seen)[0]
    assert problems({"elastickv_encryption_key_command": "true"}, "n1", seen) == []


@pytest.mark.parametrize("subcommand", ["import", "export"])
def test_a_missing_scratch_directory_has_no_fallback(tmp_path, subcommand):
    (file := tmp_path / "dump.rdb").touch()
    ended = elastickv(subcommand, str(file), f"--scratch={tmp_path}/missing")
    assert ended.returncode == 2
    assert f'--scratch: "{tmp_path}/missing" cannot be written' in ended.stderr
