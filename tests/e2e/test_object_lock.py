"""Object Lock protects an archive beyond its first retention period, on real servers."""

import json
import time
from contextlib import suppress
from datetime import UTC, datetime
from itertools import count

import pytest
from botocore.exceptions import ClientError

from elastickv.tools.archive import archive
from elastickv.tools.archives.archive import Status
from elastickv.tools.object_storage import bucket_writer, object_lock
from tests.kit import object_storage
from tests.kit.bucket_archives import CLUSTER, append, empty_archive, entry
from tests.kit.forks import Running, elastickv

BUCKETS = (f"locked-{number}" for number in count())
FORMER = "f" * 32


@pytest.fixture(scope="module", params=["minio", pytest.param("seaweedfs", marks=pytest.mark.slow)])
def server(request, tmp_path_factory):
    with getattr(object_storage, request.param)(tmp_path_factory.mktemp(request.param)) as running:
        yield running


@pytest.fixture
def place(server, monkeypatch):
    """An archive in a bucket with Object Lock but no default retention yet. Its access keys have all rights."""
    bucket = next(BUCKETS)
    server.client.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    with empty_archive(server, monkeypatch, bucket) as made:
        made.bucket = bucket
        yield made


def set_retention(place, mode="COMPLIANCE"):
    lock = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": mode, "Days": 14}}}
    place.server.client.put_object_lock_configuration(Bucket=place.bucket, ObjectLockConfiguration=lock)


def checked(place):
    lines = []
    assert archive([place.location, "--check", "--json"], {}, lines.append) == 0
    return json.loads(lines[0])


def versions(place):
    found = place.server.client.list_object_versions(Bucket=place.bucket)
    listed = (*found.get("Versions", ()), *found.get("DeleteMarkers", ()))
    return [{"Bucket": place.bucket, "Key": version["Key"], "VersionId": version["VersionId"]} for version in listed]


def destroy(place):
    """Delete all that the access keys can delete, and return a time before that."""
    time.sleep(1.1)  # the times of the servers may be whole seconds
    before = datetime.now(UTC)
    time.sleep(1.1)
    for version in versions(place):
        with suppress(ClientError):
            place.server.client.delete_object(**version, BypassGovernanceRetention=True)
    for version in versions(place):
        place.server.client.delete_object(Bucket=place.bucket, Key=version["Key"])
    return before


def outlive_a_short_period(place, monkeypatch):
    """A default retention has whole days, so the first locks are set with a day of a fraction of a second."""
    with monkeypatch.context() as patch:
        patch.setattr(object_lock, "_DAY_SECONDS", 0.3)
        assert "" in (place.store().protect() for _ in range(3))  # a slow request names a time in the past
    time.sleep(14 * 0.3 + 1.1)


def test_locks_that_have_ended_are_found_and_renewed(place, monkeypatch):
    monkeypatch.setattr(bucket_writer, "_MERGE_COUNT", 3)
    for cluster_id in (FORMER, CLUSTER):
        writer = place.begun(cluster_id, bytes(9000))
        append(writer, *range(11, 16))
        writer.clean_up()
        writer.note(Status(10, 15, 20_000))
    assert "no default retention" in place.store().protect()
    set_retention(place)
    assert checked(place)["keys_delete_versions"] is True, "the objects are older than the retention"
    outlive_a_short_period(place, monkeypatch)
    found = checked(place)
    assert (found["keys_delete_versions"], found["unprotected_objects"]) == (True, 13)
    assert "the lock of key.age and of 12 more objects" in found["warnings"][0]

    store = place.store()
    assert store.protect() == ""
    place.proxy.requests.clear()
    assert store.protect() == ""
    assert not [path for _, path in place.proxy.requests if "?retention" in path], "the locks are remembered"
    found = checked(place)
    assert (found["keys_delete_versions"], found["unprotected_objects"]) == (False, 0)
    before = destroy(place)
    for cluster_id in (FORMER, CLUSTER):
        assert place.restored(as_of=before, cluster_id=cluster_id) == (bytes(9000), list(map(entry, range(11, 16))))


def test_keys_that_can_override_the_mode_are_found(place):
    set_retention(place, "GOVERNANCE")
    assert "can override the mode GOVERNANCE" in place.store().protect()
    found = checked(place)
    assert (found["retention_mode"], found["keys_delete_versions"]) == ("GOVERNANCE", True)
    set_retention(place)
    assert place.store().protect() == ""
    assert checked(place)["keys_delete_versions"] is False


@pytest.mark.parametrize("refused", ["?retention", "?object-lock"])
def test_missing_rights_are_named_and_never_taken_for_protection(place, refused):
    set_retention(place)
    place.proxy.fault = lambda _, path: 403 if refused in path else None
    assert "s3:PutObjectRetention" in place.store().protect()
    found = checked(place)
    assert (found["keys_delete_versions"], "s3:PutObjectRetention" in str(found["warnings"])) == (None, True)


def test_a_server_that_knows_no_checksum_but_md5_extends_locks(place):
    set_retention(place)
    seen = set()

    def demand_md5(method, path, headers):
        if (method, path.rpartition("?")[2]) not in (("PUT", "retention"), ("POST", "delete")):
            return None
        names = " ".join(headers).lower()
        is_known = "content-md5" in names and "checksum" not in names
        seen.add((method, is_known))
        return None if is_known else (400, "MissingContentMD5")

    place.proxy.provider = demand_md5
    place.store().prepare()
    assert "cannot extend" not in str(checked(place)["warnings"])
    assert seen == {("PUT", True), ("POST", True)}


def test_the_keys_are_blamed_only_if_access_is_denied(place):
    place.store().prepare()
    set_retention(place)
    for refused in ("?retention", "?object-lock", "?lifecycle"):
        place.proxy.fault = lambda _, path, refused=refused: (400, "InvalidRequest") if refused in path else None
        said = f"{checked(place)['warnings']} {place.store().protect() if refused == '?retention' else ''}"
        assert 'the server says "of the test"' in said
        assert "s3:" not in said.replace(place.location, ""), refused


@pytest.mark.parametrize(
    ("code", "cause"), [("AccessDenied", "keys need s3:Bypass"), ("InvalidRequest", "server says")]
)
def test_the_cause_is_named_when_a_lock_keeps_the_mode_governance(place, code, cause):
    set_retention(place, "GOVERNANCE")
    place.store().protect()
    set_retention(place)
    place.proxy.provider = lambda _, __, headers: (403, code) if "bypass" in " ".join(headers).lower() else None
    assert f"older objects have the mode GOVERNANCE; the {cause}" in place.store().protect().replace("access ", "")


@pytest.mark.parametrize("status", [403, 503])
def test_a_failed_listing_is_not_taken_for_no_versions(place, status):
    place.proxy.fault = lambda _, path: status if "?versions" in path else None
    assert "the versions of key.age are unknown" in str(checked(place)["warnings"])


@pytest.mark.slow
def test_a_cluster_is_recovered_after_the_period_and_the_deletion_of_all_that_its_keys_can_delete(
    place, make_cluster, monkeypatch
):
    cluster, recovered = make_cluster(1), make_cluster(1, started=False)
    (node,), (new_node,) = cluster.nodes, recovered.nodes
    archiver = ("archive", place.location, "--address", node.address, "--raftDataDir", node.data_dir)

    def doctor_warns():
        return "archive_unprotected" in elastickv("doctor", "--json", "--address", node.address).stdout

    def write_and_wait(key):
        with node.redis() as client:
            client.set(key, "kept")
        now = time.time()
        cluster.wait_until(lambda: (node.status()["archive_restorable"] or 0) > now, "the key is archived", timeout=120)

    with Running(*archiver):
        write_and_wait("before")
        cluster.wait_until(doctor_warns, "doctor names the missing retention")
    set_retention(place)
    outlive_a_short_period(place, monkeypatch)
    assert checked(place)["keys_delete_versions"] is True
    with Running(*archiver):
        write_and_wait("after")
        cluster.wait_until(lambda: checked(place)["unprotected_objects"] == 0, "the archiver renews the locks")
        assert not doctor_warns()
    node.kill()
    flags = ("--raftDataDir", new_node.data_dir, "--raftId", new_node.id, "--address", new_node.address)
    elastickv("restore", place.location, "--asOf", destroy(place).isoformat(), *flags, check=True)
    with recovered, new_node.redis() as client:
        recovered.wait_until_ready()
        assert client.mget("before", "after") == [b"kept", b"kept"]
