"""Which clusters use a repository and an archive, as the playbooks see it before any machine is set up."""

import subprocess
import time

import pytest

from elastickv.tools.object_storage.s3 import Location
from tests.ansible.plugins import filters, module, run_module
from tests.kit.restic import create_repository

users = filters("elastickv_backup_users")

REAL = "a" * 32
EMPTY, SKIPPED = {"clusters": {}, "deleted": 0, "error": ""}, {"skipped": True}


def test_a_new_cluster_needs_free_places():
    assert users.obstacles(EMPTY, {"clusters": {}}) == users.obstacles(SKIPPED, SKIPPED) == []
    lines = users.obstacles(EMPTY, {"clusters": {REAL: 1_797_508_800}})
    assert lines[:2] == [
        "the archive is empty",
        f"the repository has data of cluster {REAL}, last written at 2026-12-17 12:00:00 UTC",
    ]
    for choice in (
        "elastickv.cluster.recover",
        "its own elastickv_backup_repository",
        "elastickv_backup_take_over=true",
    ):
        assert any(choice in line for line in lines)
    assert "elastickv_restore_as_of" in users.obstacles(EMPTY | {"deleted": 1}, SKIPPED)[0]
    assert users.obstacles(EMPTY | {"error": "refused"}, SKIPPED)[0] == "the archive cannot be read: refused"


def test_a_recovery_waits_only_for_an_archive_that_may_still_grow():
    assert 60 < users.idle_seconds({"clusters": {REAL: time.time()}}) <= 75
    assert users.idle_seconds({"clusters": {REAL: time.time() + 9999}}) == 75
    assert users.idle_seconds({"clusters": {REAL: time.time() - 76}}) == users.idle_seconds(SKIPPED) == 0


def test_an_archive_in_a_directory(tmp_path):
    for name in (f"{REAL}.1/0000000000000010.backup", f"{'b' * 32}/0000000000000010.entries", "id"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).touch()
    assert list(run_module("elastickv_archive_info", location=str(tmp_path))["clusters"]) == [REAL]
    assert run_module("elastickv_archive_info", location=str(tmp_path / "new"))["clusters"] == {}


@pytest.mark.parametrize(
    "text",
    [
        *("s3:https://example.com:9000/bucket/a/b", "S3:HTTP://[::1]:9000/bucket//a b/", "s3:example.com/bucket"),
        *("s3:s3.amazonaws.com/bucket/a", "s3://my.bucket/a", "s3://s3.eu-west-1.amazonaws.com/bucket"),
    ],
)
def test_the_module_reads_a_location_as_the_program_does(text):
    assert Location(*module("elastickv_archive_info").parse(text)) == Location.parse(text)


def test_the_clusters_of_a_repository(tmp_path):
    def listed(password):
        passwords = [{"password": password, "misread_as": "", "previous": False}]
        settings = {"repository": str(tmp_path / "r"), "environment": {}, "flaw": "", "passwords": passwords}
        return run_module("elastickv_restic", step="list", settings=settings)

    assert listed("secret")["clusters"] == {}
    create_repository(tmp_path / "r", "secret")
    for tags in ("elastickv", f"elastickv,charge=1,cluster={REAL}", "elastickv-in-charge,charge=2,cluster=b"):
        command = ["restic", "--no-cache", "-r", tmp_path / "r", "backup", "--stdin", "--host=elastickv", "--tag", tags]
        subprocess.run(command, input=b"data", env={"RESTIC_PASSWORD": "secret", "PATH": "/usr/bin"}, check=True)
    assert sorted(listed("secret")["clusters"]) == ["", REAL]
    assert "does not open the repository" in listed("wrong")["error"]
