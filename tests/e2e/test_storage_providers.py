"""The archive on two real servers, and behind a proxy that differs from them as providers document it."""

import json
import random
import re
import time
from contextlib import closing, suppress
from datetime import UTC, datetime

import pytest
from botocore.exceptions import ClientError

from elastickv.config import UsageError
from elastickv.storage.codec import Corruption
from elastickv.tools.archive import archive
from elastickv.tools.archives import restore_points
from elastickv.tools.archives.archive import Status
from elastickv.tools.archives.store import Displaced
from elastickv.tools.object_storage import bucket_writer, encryption, s3
from elastickv.tools.object_storage.bucket_timeline import read_head
from elastickv.tools.restore import restore
from tests.ansible.plugins import run_module
from tests.kit import object_storage
from tests.kit.bucket_archives import CLUSTER, PASSWORD, add_backup, append, empty_archive, entry, follow
from tests.kit.object_storage import KEYS, VERSIONED, cheap_key, client_of, lock_objects, policy_of_the_manual

FORMER = "f" * 32
TIME = r"\d{4}-\d\d-\d\d [\d:.]+ UTC"


def create_versioned(client, bucket):
    client.create_bucket(Bucket=bucket)
    client.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})


@pytest.fixture(scope="module")
def seaweedfs(tmp_path_factory):
    with object_storage.seaweedfs(tmp_path_factory.mktemp("seaweedfs")) as server:
        lock_objects(server.client, VERSIONED)
        yield server


@pytest.fixture(scope="module")
def minio(tmp_path_factory):
    with object_storage.minio(tmp_path_factory.mktemp("minio")) as server:
        create_versioned(server.client, VERSIONED)
        yield server


@pytest.fixture
def place(seaweedfs, monkeypatch):
    with empty_archive(seaweedfs, monkeypatch) as made:
        yield made


@pytest.fixture(params=["seaweedfs", "minio"])
def versioned(request, monkeypatch):
    """An archive that is protected as the manual says: by the policy in MinIO, and by Object Lock in SeaweedFS."""
    server = request.getfixturevalue(request.param)
    with empty_archive(server, monkeypatch, VERSIONED) as made:
        for name, value in server.node_keys.items():
            monkeypatch.setenv(name, value)
        yield made


@pytest.fixture
def cheap_new_keys(monkeypatch):
    monkeypatch.setattr("pyrage.passphrase.encrypt", lambda _, password: cheap_key(password))
    monkeypatch.setattr(encryption, "_LEAST_WORK_FACTOR", 1)


def checked(place):
    lines = []
    assert archive([place.location, "--check", "--json"], {}, lines.append) == 0
    return json.loads(lines[0])


def refusal(place, capsys):
    assert archive([place.location, "--check"], {}, print) == 1
    return capsys.readouterr().err


def test_the_archive_survives_the_keys_of_a_node(versioned, monkeypatch, capsys):
    found = checked(versioned)
    assert (found["versioning"], found["keys_delete_versions"]) == (True, False)
    monkeypatch.setattr(bucket_writer, "_MERGE_COUNT", 3)
    writer = versioned.begun(value=bytes(9000))
    append(writer, *range(11, 20))
    writer.clean_up()
    writer.note(Status(10, 19, 20_000))
    time.sleep(1.1)  # the times of the servers may be whole seconds
    before = datetime.now(UTC)
    time.sleep(1.1)
    append(writer, 20)

    with closing(client_of(versioned.server.port, versioned.server.node_keys)) as client:
        versions = client.list_object_versions(Bucket=VERSIONED, Prefix=f"{versioned.prefix}/")["Versions"]
        for one in versions:
            with pytest.raises(ClientError, match="AccessDenied"):
                client.delete_object(Bucket=VERSIONED, Key=one["Key"], VersionId=one["VersionId"])
            client.put_object(Bucket=VERSIONED, Key=one["Key"], Body=b"overwritten")
            client.delete_object(Bucket=VERSIONED, Key=one["Key"])
        with suppress(ClientError):  # the answer of this one names each refused object
            doomed = [{"Key": one["Key"], "VersionId": one["VersionId"]} for one in versions]
            client.delete_objects(Bucket=VERSIONED, Delete={"Objects": doomed})

    assert restore([versioned.location, "--list"], {}, print) == 1
    assert "--asOf TIME" in capsys.readouterr().err
    versioned.proxy.requests.clear()
    assert versioned.restored(as_of=before) == (bytes(9000), list(map(entry, range(11, 20))))
    lines = []
    assert restore([versioned.location, "--list", "--json", "--asOf", before.isoformat()], {}, lines.append) == 0
    assert [(one["last_ms"], one["damage"]) for one in json.loads(lines[0])["ranges"]] == [(20_000, "")]
    assert {method for method, _ in versioned.proxy.requests} == {"GET"}
    assert restore([versioned.location, "--list", "--asOf", "2020-01-01"], {}, print) == 1
    history = f"key.age was written at {TIME}, overwritten at {TIME}, deleted at {TIME}"
    assert re.search(f"was not an archive at 2020-01-01 00:00:00.000 UTC: {history}", capsys.readouterr().err)


def delete_all(place):
    client = place.server.client
    for one in client.list_objects_v2(Bucket=VERSIONED, Prefix=f"{place.prefix}/")["Contents"]:
        client.delete_object(Bucket=VERSIONED, Key=one["Key"])


@pytest.mark.usefixtures("cheap_new_keys")
def test_a_new_archive_does_not_hide_that_an_earlier_one_was_deleted(versioned, monkeypatch, caplog):
    monkeypatch.setattr(bucket_writer, "_CONFIRM_SECONDS", 0)
    warning = f"an earlier archive was deleted here at {TIME}.* --list --asOf TIME"
    assert not re.search(warning, str(checked(versioned)["warnings"]))
    writer = versioned.begun()
    delete_all(versioned)
    for _ in range(2):  # the thread that renews the lock may be the first to notice
        with pytest.raises(Displaced, match=r"objects of the archive .* were deleted; .*--asOf"):
            append(writer, 11)
    for _ in range(2):
        assert re.search(warning, str(checked(versioned)["warnings"]))
    append(versioned.begun(), 11)
    caplog.clear()
    assert versioned.restored() == (b"value", [entry(11)])
    assert re.search(warning, caplog.text)


def test_an_overwritten_archive_is_named_as_such(versioned, capsys):
    writer = versioned.begun()
    for name in ("key.age", f"clusters/{CLUSTER}/head"):
        versioned.server.client.put_object(Bucket=VERSIONED, Key=f"{versioned.prefix}/{name}", Body=b"junk")
    with pytest.raises(Displaced, match="were overwritten"):
        writer.note(Status(10, 10, 20_000))
    assert restore([versioned.location, "--list"], {}, print) == 1
    assert re.search(f"key.age is damaged: .*, overwritten at {TIME}; .*--asOf TIME", capsys.readouterr().err)


def test_a_time_in_the_future_is_refused(place):
    with pytest.raises(UsageError, match="--asOf is 2999-01-01 00:30:00 UTC, which is in the future"):
        restore([place.location, "--list", "--asOf", "2999-01-01 01:30 +01:00"], {}, print)


def test_a_policy_that_the_server_applies_only_to_single_deletions_is_noticed(seaweedfs, monkeypatch):
    create_versioned(seaweedfs.client, "unlocked")
    policy = json.loads(policy_of_the_manual("unlocked"))
    denials = [one | {"Principal": "*"} for one in policy["Statement"] if one["Effect"] == "Deny"]
    seaweedfs.client.put_bucket_policy(Bucket="unlocked", Policy=json.dumps(policy | {"Statement": denials}))
    with empty_archive(seaweedfs, monkeypatch, "unlocked") as place:
        assert checked(place)["keys_delete_versions"] is True


def test_a_bucket_without_versioning_gets_a_warning(place):
    found = checked(place)
    assert (found["versioning"], found["missing_lifecycle_rule"]) == (False, None)
    assert any("has no versioning" in text for text in found["warnings"])
    assert place.names("") == [f"{place.prefix}/key.age"]


def test_the_lifecycle_rule_that_is_suggested_is_accepted_and_a_harmful_one_is_refused(minio, monkeypatch, capsys):
    def set_rules(*rules):
        minio.client.put_bucket_lifecycle_configuration(Bucket=VERSIONED, LifecycleConfiguration={"Rules": list(rules)})

    with empty_archive(minio, monkeypatch, VERSIONED) as place:
        found = checked(place)
        assert (found["object_lock"], found["keys_delete_versions"], len(found["warnings"])) == (False, True, 2)
        expiring = {"ID": "month", "Status": "Enabled", "Expiration": {"Days": 30}}
        set_rules(found["missing_lifecycle_rule"], expiring | {"Filter": {"Prefix": "logs/"}})
        accepted = checked(place)
        assert (accepted["missing_lifecycle_rule"], len(accepted["warnings"])) == (None, 1)
        set_rules(found["missing_lifecycle_rule"] | {"NoncurrentVersionExpiration": {"NoncurrentDays": 1}})
        assert "removes old versions after 1 day," in checked(place)["warnings"][-1]
        set_rules(expiring | {"Filter": {"Prefix": ""}})
        assert "the lifecycle rule 'month' deletes current objects" in refusal(place, capsys)
        minio.client.delete_bucket_lifecycle(Bucket=VERSIONED)


def test_a_rule_for_glacier_gets_a_warning(place, monkeypatch):
    rule = {"Status": "Enabled", "Filter": {}, "Transitions": [{"Days": 30, "StorageClass": "GLACIER"}]}
    monkeypatch.setattr("elastickv.tools.object_storage.bucket_check._setting", lambda *_: {"Rules": [rule]})
    assert "a lifecycle rule moves objects to GLACIER" in checked(place)["warnings"][0]


def test_a_bucket_with_object_lock(minio, monkeypatch):
    """Unlike MinIO, AWS refuses a write without a checksum."""
    lock_objects(minio.client, "locked")
    with empty_archive(minio, monkeypatch, "locked") as place:
        place.proxy.provider = lambda method, _, headers: (
            (400, "InvalidRequest") if method == "PUT" and "Content-MD5" not in headers else None
        )
        found = checked(place)
        assert (found["object_lock"], found["versioning"], found["keys_delete_versions"]) == (True, True, False)
        append(place.begun(), 11)
        assert place.restored() == (b"value", [entry(11)])


def test_ceph_and_digitalocean_accept_an_etag_only_without_its_quotes(place):
    place.proxy.provider = lambda _, __, headers: (412, "Failed") if '"' in headers.get("If-Match", "") else None
    assert checked(place)["quoted_etags"] is False
    store = place.store()
    store.prepare()
    writer = store.lock(CLUSTER)
    writer.discard_timeline()
    add_backup(writer, 10, b"value")
    writer.note(Status(10, 10, 20_000))
    assert restore_points.spans(store)[0].last_ms == 20_000


def test_backblaze_has_no_conditional_writes(place, capsys):
    place.proxy.provider = lambda _, __, headers: (
        (501, "NotImplemented") if {"If-Match", "If-None-Match"} & headers.keys() else None
    )
    assert "Backblaze B2 and Google Cloud Storage can hold the nightly backups" in refusal(place, capsys)
    assert place.names("") == [f"{place.prefix}/key.age"]


def test_cloudflare_accepts_only_one_write_to_a_name_in_a_second(place, monkeypatch):
    monkeypatch.setattr(s3, "_THROTTLED_SECONDS", 0)
    written = set()

    def refuse_every_other_repetition(method, path, _):
        if method == "PUT":
            written.symmetric_difference_update([path])
        return (429, "TooManyRequests") if method == "PUT" and path not in written else None

    place.proxy.provider = refuse_every_other_repetition
    checked(place)
    append(place.begun(), 11)
    assert place.restored() == (b"value", [entry(11)])


@pytest.mark.parametrize("part", ["/head", "/backups/", "/entries/", "/"])
def test_a_former_cluster_in_glacier_does_not_block_the_present_one(part, place, caplog):
    for cluster in (FORMER, CLUSTER):
        append(place.begun(cluster, cluster.encode()), 11)

    def freeze(cluster):
        place.proxy.provider = lambda _, path, __: (
            (403, "InvalidObjectState") if "?" not in path and part in path.partition(cluster)[2] else None
        )

    freeze(FORMER)
    assert place.restored(cluster_id=CLUSTER) == (CLUSTER.encode(), [entry(11)])
    assert CLUSTER in [span.cluster_id for span in restore_points.spans(place.store())]
    assert f"/clusters/{FORMER}/" in caplog.text
    assert "is in cold storage" in caplog.text
    if part != "/head":  # the entries themselves tell how far the archive reaches
        freeze(CLUSTER)
        with pytest.raises(Corruption, match=r"is in cold storage|no intact backup"):
            place.restored(cluster_id=CLUSTER)


@pytest.mark.parametrize(
    "form",
    [
        "[default]\naws_access_key_id = {}\naws_secret_access_key = {}\n",
        "\ufeff[default]\r\naws_access_key_id = \"{}\"  # new\r\naws_secret_access_key = '{}' ; ends in May\r\n",
        "export AWS_ACCESS_KEY_ID={}\nexport AWS_SECRET_ACCESS_KEY={}",
    ],
)
def test_renewed_access_keys_are_read(form, place, monkeypatch, tmp_path):
    monkeypatch.setattr(s3, "_RENEW_SECONDS", 0)
    for name in KEYS:
        monkeypatch.delenv(name)
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", str(tmp_path / "credentials"))
    (tmp_path / "credentials").write_text(form.format("expired", "secret"))
    place.proxy.provider = lambda _, __, headers: (
        (400, "ExpiredToken") if "Credential=expired/" in headers["Authorization"] else None
    )
    store = place.store()
    with pytest.raises(PermissionError, match="ExpiredToken"):
        store.prepare()
    (tmp_path / "credentials").write_text(form.format(*KEYS.values()))
    assert store.prepare()


@pytest.mark.parametrize("real", [f'"{PASSWORD}"', f"ELASTICKV_ARCHIVE_PASSWORD={PASSWORD}"])
@pytest.mark.usefixtures("cheap_new_keys")
def test_a_password_that_got_quotes_or_a_name_by_mistake(real, place, monkeypatch, caplog):
    place.server.delete(f"{place.prefix}/key.age")
    monkeypatch.setenv("ELASTICKV_ARCHIVE_PASSWORD", real)
    name = place.store().prepare()
    assert "includes its quotes, or what looks like the name of a variable" in caplog.text
    monkeypatch.setenv("ELASTICKV_ARCHIVE_PASSWORD", PASSWORD)
    assert place.store().prepare() == name
    assert "--changePassword` makes it the given one" in caplog.text


@pytest.mark.parametrize(("factors", "chosen", "warns"), [([16, 19], 19, False), ([16, 17, 15], 17, True)])
def test_a_busy_moment_does_not_weaken_the_key_silently(factors, chosen, warns, monkeypatch, caplog):
    keys = (b"age-encryption.org/v1\n-> scrypt salt %d\n" % factor for factor in factors)
    monkeypatch.setattr("pyrage.passphrase.encrypt", lambda *_: next(keys))
    assert encryption._work_factor(encryption._wrapped(b"identity", "password")) == chosen
    assert ("with only 128 MB" in caplog.text) == warns


def test_the_playbooks_do_not_take_a_refused_listing_of_versions_for_no_deletion(place):
    def survey(location, *answer):
        place.proxy.provider = lambda _, path, __: answer if "?versions" in path else None
        return run_module("elastickv_archive_info", location=location)

    without_key = f"{place.location}/other"
    assert "s3:ListBucketVersions" in survey(without_key, 403, "AccessDenied")["error"]
    assert survey(without_key, 501, "NotImplemented")["error"] == ""
    append(place.begun(), 11)
    found = survey(place.location, 403, "AccessDenied")
    assert (list(found["clusters"]), found["error"]) == ([CLUSTER], ""), "the key exists, so it is not deleted"


@pytest.mark.usefixtures("cheap_new_keys")
def test_the_playbooks_see_the_clusters_and_a_deletion_without_the_password(versioned):
    def survey():
        return run_module("elastickv_archive_info", location=versioned.location)

    assert (survey()["clusters"], survey()["deleted"], survey()["error"]) == ({}, 0, "")
    append(versioned.begun(), 11)
    assert survey()["clusters"] == {CLUSTER: pytest.approx(time.time(), abs=120)}
    delete_all(versioned)
    assert (survey()["clusters"], survey()["deleted"]) == ({}, pytest.approx(time.time(), abs=120))
    assert versioned.store().prepare(), "the recovered cluster begins a new archive"


@pytest.mark.parametrize("name", ["seaweedfs", "minio"])
def test_objects_are_compressed_before_they_are_encrypted(name, request, monkeypatch):
    monkeypatch.setattr(bucket_writer, "_MERGE_COUNT", 4)
    monkeypatch.setattr(bucket_writer, "PART_BYTES", 200_000)
    text, value = b"a value that repeats " * 1000, random.Random(1).randbytes(500_000).hex().encode()
    entries = [entry(index, text) for index in range(11, 17)]
    with empty_archive(request.getfixturevalue(name), monkeypatch, VERSIONED) as place:

        def size(part):
            objects = place.server.client.list_objects_v2(Bucket=VERSIONED, Prefix=f"{place.prefix}/")["Contents"]
            return sum(listed["Size"] for listed in objects if part in listed["Key"])

        writer = place.begun()
        append(writer, 11)
        entries[0] = entry(11)
        follow(writer, *entries[:2])
        assert read_head(writer._bucket, CLUSTER)[0].format_version == 4
        add_backup(writer, 12, value, 7)
        follow(writer, *entries[1:])
        writer.clean_up()
        assert read_head(writer._bucket, CLUSTER)[0].format_version == 7
        assert len(text) < size("/merged/") < len(text) + 2000, "one plain text, and two compressed ones"
        assert size("/entries/") < 2000
        assert 490_000 < size("/parts/") < 600_000
        assert place.restored() == (value, entries[2:])
        assert [one for part in writer.timeline.entries_after(10) for one in part] == entries
        place.proxy.requests.clear()
        assert [span.last_index for span in restore_points.spans(place.store())] == [16]
        assert not [path for _, path in place.proxy.requests if "/parts/" in path]
