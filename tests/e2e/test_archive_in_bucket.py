"""An archive in a real server for S3's protocol, which is also slow, away or unwilling."""

import json
import os
import re
import socket
import subprocess
import sys
import time
from contextlib import closing
from dataclasses import replace
from itertools import count
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from elastickv.admin.cluster import ask_members
from elastickv.admin.notices import notices
from elastickv.kv.hybrid_clock import earliest
from elastickv.kv.replication.effects import encode
from elastickv.kv.views.layers import Layer
from elastickv.metadata.archives import ARCHIVES_KEY
from elastickv.raft.types import Entry
from elastickv.storage.codec import Corruption
from elastickv.storage.log.archive_format import encode_entries
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.tools.archive import archive
from elastickv.tools.archives import restore_points
from elastickv.tools.archives.archive import Status
from elastickv.tools.archives.store import Displaced
from elastickv.tools.archiving.follower import Diverged, Follower, Schedule
from elastickv.tools.object_storage import bucket_store, bucket_writer
from elastickv.tools.object_storage.bucket_timeline import read_head
from elastickv.tools.object_storage.s3 import Location, Objects
from elastickv.tools.recovery import restoring
from elastickv.tools.restore import restore
from elastickv.tools.verify import verify
from tests.kit.bucket_archives import CLUSTER, PASSWORD, add_backup, append, empty_archive, entry
from tests.kit.certificates import Authority
from tests.kit.faulty_link import link_to
from tests.kit.object_storage import BUCKET, READ_ONLY_KEYS, seaweedfs

MERGED_IN_FORMAT_3 = bytes.fromhex(
    "617263686976650ac108f695cea50baa74000000000000000000000000000000000000000000000000000000000000000a00000000000000"
    "0100000000000000000000000100000001000000000000001b000000000000000022016b2a10736563726574206f66206120757365723080"
    "80e0d702617263686976650a97992ff561bccc4574000000000000000000000000000000000000000000000000000000000000000b000000"
    "000000000100000000000000000000000100000001000000000000001b000000000000000022016b2a10736563726574206f662061207573"
    "657230808080f702617263686976650a615ff898cc6d8f7b7400000000000000000000000000000000000000000000000000000000000000"
    "0c000000000000000100000000000000000000000100000001000000000000001b000000000000000022016b2a10736563726574206f6620"
    "612075736572308080a09603"
)
"""What an archiver of format 3 made of the objects of `append(writer, 11, 12, 13)`, before their encryption."""


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("authority"))


@pytest.fixture(scope="module")
def server(tmp_path_factory, authority):
    with seaweedfs(tmp_path_factory.mktemp("seaweedfs"), authority.issue("s3", "127.0.0.1")) as started:
        yield started


@pytest.fixture
def place(server, monkeypatch):
    with empty_archive(server, monkeypatch) as made:
        yield made


def test_all_is_encrypted_and_read_without_writing(place, monkeypatch):
    value = b"secret of a user" * 1_100_000
    writer = place.begun(value=value)
    append(writer, 11)
    writer.note(Status(10, 11, 20_000))
    assert len(place.names("/parts/")) == 3
    for name in place.names(""):
        data = place.server.read(name)
        assert data.startswith(b"age-encryption.org/v1\n")
        assert b"secret" not in data

    for name, text in READ_ONLY_KEYS.items():
        monkeypatch.setenv(name, text)
    place.proxy.requests.clear()
    (span,) = restoring.overview(place.location)[0]["ranges"]
    assert (span["first_ms"], span["last_ms"], span["last_index"], span["last_term"]) == (10_000, 20_000, 11, 1)
    assert not [path for _, path in place.proxy.requests if "/parts/" in path]
    assert place.restored(span["directory"]) == (value, [entry(11)])
    assert {method for method, _ in place.proxy.requests} == {"GET"}
    with pytest.raises(PermissionError, match=r"cannot write s3:.*: AccessDenied"):
        place.store().prepare()


@pytest.mark.parametrize("fault", ["changed", "cut", "swapped", "missing"])
def test_a_part_that_is_not_the_written_one_is_noticed(fault, place, monkeypatch):
    monkeypatch.setattr(bucket_writer, "PART_BYTES", 5000)
    writer = place.begun()
    append(writer, 11)
    add_backup(writer, 11, bytes(20_000))
    assert place.restored() == (bytes(20_000), [])
    _, second, third, _ = place.names("/parts/")
    data = place.server.read(second)
    if fault == "missing":
        place.server.delete(second)
    else:
        other = {"changed": data[:-1] + bytes([data[-1] ^ 1]), "cut": data[:-1], "swapped": place.server.read(third)}
        place.server.write(second, other[fault])
    assert place.restored() == (b"value", [entry(11)])


def test_the_password_is_changed_without_the_data(place, monkeypatch, tmp_path, capsys):
    append(place.begun(), 11)
    before = {name: place.server.read(name) for name in place.names("/clusters/")}
    monkeypatch.setenv("ELASTICKV_ARCHIVE_PASSWORD", "new")
    assert restore([place.location, "--list"], {}, print) == 1
    assert capsys.readouterr().err == f"elastickv: the password does not open the archive {place.location}\n"

    (tmp_path / "password").write_text(f"new\r\n{PASSWORD}\r\n", encoding="utf-8-sig")
    monkeypatch.delenv("ELASTICKV_ARCHIVE_PASSWORD")
    monkeypatch.setenv("ELASTICKV_ARCHIVE_PASSWORD_FILE", str(tmp_path / "password"))
    faults = iter(["lost"])
    place.proxy.fault = lambda method, _: next(faults, None) if method == "PUT" else None
    lines = []
    for _ in range(2):
        assert archive([place.location, "--changePassword", "--json"], {}, lines.append) == 0
    assert [json.loads(line)["changed"] for line in lines] == [True, False]
    (tmp_path / "password").write_text("new")
    assert place.restored() == (b"value", [entry(11)])
    assert before == {name: place.server.read(name) for name in place.names("/clusters/")}


def test_an_archive_without_its_key_is_not_continued(place, monkeypatch):
    writer = place.begun()
    place.server.delete(f"{place.prefix}/key.age")
    monkeypatch.setattr(bucket_writer, "_KEY_SECONDS", 0)
    with pytest.raises(FileNotFoundError, match=r"key\.age"):
        writer.note(Status(10, 10, 20_000))
    with pytest.raises(FileNotFoundError, match=r"has lost its key\.age"):
        place.store().prepare()


def test_a_server_that_ignores_conditions_is_refused(place, monkeypatch):
    place.store().prepare()
    put = Objects.put
    monkeypatch.setattr(Objects, "put", lambda self, name, data, _=None: put(self, name, data))
    with pytest.raises(PermissionError, match="does not support conditional writes"):
        place.store().prepare()
    assert place.names("") == [f"{place.prefix}/key.age"]


def test_errors_name_their_cause(place, authority, monkeypatch, capsys):
    def error(location):
        assert restore([location, "--list"], {}, print) == 1
        return capsys.readouterr().err

    secure = f"s3:https://127.0.0.1:{place.server.tls_port}/{BUCKET}/{place.prefix}/"
    assert "AWS_CA_BUNDLE can name the file of a private CA" in error(secure)
    monkeypatch.setenv("AWS_CA_BUNDLE", str(authority.certificate))
    assert "contains no backup" in error(secure)
    assert "is not an archive: it has no key.age" in error(f"{secure}typo")
    assert "NoSuchBucket" in error(secure.replace(BUCKET, "typo"))
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "wrong")
    assert "SignatureDoesNotMatch" in error(secure)


@pytest.mark.parametrize("fault", ["a changed bit", "a cut"])
def test_a_download_continues_where_it_has_broken(place, authority, monkeypatch, fault):
    data, sizes = os.urandom(3 << 20), []
    place.server.write(f"{place.prefix}/large", data)

    def deliver(piece):
        sizes.append(len(piece))
        if len(sizes) % 50 or len(piece) < 1000:
            return piece
        return b"" if fault == "a cut" else piece[:500] + bytes([piece[500] ^ 1]) + piece[501:]

    monkeypatch.setenv("AWS_CA_BUNDLE", str(authority.certificate))
    with link_to("127.0.0.1", place.server.tls_port, deliver) as port:
        text = f"s3:https://127.0.0.1:{port}/{BUCKET}/{place.prefix}"
        with closing(Objects(Location.parse(text), text, os.environ)) as objects:
            assert objects.get("large")[0] == data
    assert len(sizes) > 150


def test_an_object_that_is_damaged_on_its_way_without_tls_is_fetched_again(place):
    place.begun(value=os.urandom(100_000))
    right, damaged = place.restored(), []

    def deliver(piece):
        if damaged or len(piece) < 10_000:
            return piece
        damaged.append(piece)
        return piece[:-1] + bytes([piece[-1] ^ 1])

    with link_to("127.0.0.1", place.server.port, deliver) as port:
        assert place.restored(f"s3:http://127.0.0.1:{port}/{BUCKET}/{place.prefix}") == right
    assert damaged


def test_a_bug_ends_no_thread_of_the_writer(place, caplog, monkeypatch):
    writer, task = place.begun(), Mock(side_effect=[KeyError("a bug"), None])
    monkeypatch.setattr(writer._closed, "wait", lambda _: task.call_count == 2)
    writer._repeat(task)
    assert (task.call_count, "Traceback" in caplog.text) == (2, True)


def test_a_server_that_is_away_is_not_taken_for_damage(place):
    writer = place.begun()
    append(writer, 11)
    add_backup(writer, 11, b"newer")
    for fault in (503, "away"):
        place.proxy.fault = lambda _, path, fault=fault: fault if "/backups/0000000000000011" in path else None
        with pytest.raises(ConnectionError, match="cannot read s3:"):
            restore_points.spans(place.store())


def test_a_process_that_has_lost_the_lock_damages_nothing(place, monkeypatch):
    former, store = place.begun(), place.store()
    assert store.lock(CLUSTER) is None
    assert store.lock("d" * 32) is not None, "each cluster has its own lock"
    monkeypatch.setattr(bucket_store, "_LOCK_SECONDS", 0)
    present = store.lock(CLUSTER)
    append(present, 11)
    with pytest.raises(Displaced):
        former.append(10, encode_entries(10, 1, [entry(11, b"another history")]))
    append(former, 12)  # a request that arrives late
    with pytest.raises(Displaced):
        present.append(11, encode_entries(11, 1, [entry(12), entry(13)]))
    for change in (lambda: former.note(Status()), former.keep_timeline, lambda: append(former, 13)):
        with pytest.raises(Displaced):
            change()
    former.close()
    assert place.restored() == (b"value", [entry(11), entry(12)])

    monkeypatch.setattr(bucket_store, "_LOCK_SECONDS", 3600)
    assert place.store().lock(CLUSTER) is None
    present.close()
    assert place.store().lock(CLUSTER) is not None


def test_lost_answers_do_not_cost_the_lock(place):
    writer = place.begun()
    faults = iter(["lost", None] * 2)
    place.proxy.fault = lambda method, _: next(faults, None) if method == "PUT" else None
    append(writer, 11)
    writer.note(Status(10, 11, 20_000))
    assert next(faults, "all") == "all"
    assert [span.last_ms for span in restore_points.spans(place.store())] == [20_000]


def test_entries_are_collected_and_only_saved_ones_are_reported(place, monkeypatch):
    writer = place.begun()
    writer.save_seconds = writer.note_seconds = 3600
    append(writer, 11)
    follower = Follower(writer, Schedule(10**6, 10**6))
    follower.connect()
    follower.receive(encode_entries(10, 1, [entry(11), entry(12)]))
    follower.caught_up(12_500)
    place.proxy.requests.clear()
    for index in range(13, 30):
        follower.receive(encode_entries(index - 1, 1, [entry(index)]))
        follower.caught_up(index * 1000 + 500)
    assert place.proxy.requests == []
    place.proxy.fault = lambda *_: 403
    with pytest.raises(PermissionError):
        follower.disconnect()
    assert (follower.restorable_ms, follower.needs_from) == (12_500, 12)
    place.proxy.fault = lambda *_: None
    assert follower.connect() == 28
    assert place.restored()[1] == list(map(entry, range(11, 30)))
    assert len(place.names("/entries/")) == 3


def test_a_damaged_end_begins_a_new_timeline(place):
    writer = place.begun()
    append(writer, 11, 12)
    place.server.write(place.names("/entries/")[-1], b"damaged")
    follower = Follower(writer, Schedule(10**6, 10**6))
    follower.connect()
    follower.receive(encode_entries(10, 1, [entry(11), entry(12)]))
    with pytest.raises(Diverged, match="cannot be decrypted"):
        follower.caught_up(12_500)
    assert follower.connect() == 0
    assert writer.timeline.number == 2


def test_small_objects_are_merged_also_while_they_are_read(place, monkeypatch):
    monkeypatch.setattr(bucket_writer, "_MERGE_COUNT", 10)
    writer = place.begun()
    append(writer, *range(11, 46))
    deletions = iter(range(3))
    place.proxy.fault = lambda method, _: 403 if method == "DELETE" and next(deletions, None) is None else None
    with pytest.raises(PermissionError):
        writer.clean_up()
    place.proxy.fault = lambda *_: None
    (timeline,) = place.store().timelines()
    parts = timeline.entries_after(10)
    found = list(next(parts))
    append(writer, *range(46, 56))
    writer.clean_up()
    assert len(place.names("/entries/") + place.names("/merged/")) == 4 + 5
    found += (one for part in parts for one in part)
    assert found == list(map(entry, range(11, 56)))

    writer.append(20, encode_entries(20, 1, [entry(21, b"late, and of another history")]))
    assert place.restored()[1] == found
    place.server.delete(place.names("/merged/")[0])
    with pytest.raises(Corruption, match="lacks the log entries 11 to 20"):
        place.restored()


def test_merged_entries_are_not_listed_again_and_large_ones_are_not_copied(place, monkeypatch):
    """The timeline begins in format 3, whose archivers left merged objects among the others."""
    monkeypatch.setattr(bucket_writer, "_MERGE_COUNT", 3)
    former = place.begun()
    former._bucket.put(f"{former.timeline.folder}entries/{10:016}-{13:016}", MERGED_IN_FORMAT_3)
    append(former, 14, 15)
    former._write_head(replace(former._head, writer="", format_version=3))
    writer, large = place.store().lock(CLUSTER), entry(16, bytes(2 << 20))
    writer.append(15, encode_entries(15, 1, [large]))
    append(writer, *range(17, 22))
    writer.clean_up()
    assert [re.sub(r"\b0+", "", name.split("/1/")[1]) for name in place.names("/1/") if "/backups/" not in name] == [
        *("entries/10-13", "entries/15", "entries/19", "entries/20"),
        *("merged/10-13=10-13", "merged/13-15", "merged/15-16=15", "merged/16-19"),
    ]
    place.proxy.requests.clear()
    assert place.restored()[1] == [*map(entry, range(11, 16)), large, *map(entry, range(17, 22))]
    lists = [path for _, path in place.proxy.requests if "entries%2F" in path]
    assert lists
    assert all(re.search("start-after=[^&]*15~", path) for path in lists)

    add_backup(writer, 20, b"newer")
    writer.prune(now=21, keep=1)
    writer.clean_up()
    assert len(place.names("/entries/") + place.names("/merged/")) == 1
    assert place.restored() == (b"newer", [entry(21)])
    assert read_head(writer._bucket, CLUSTER)[0].format_version == 4


def test_an_idle_cluster_writes_one_object_in_a_minute_and_replaces_none(place, monkeypatch):
    writer, clock = place.begun(), SimpleNamespace(now=time.monotonic())
    for module in ("archiving.follower", "object_storage.bucket_writer"):
        monkeypatch.setattr(f"elastickv.tools.{module}.time", SimpleNamespace(monotonic=lambda: clock.now))
    monkeypatch.setattr(bucket_writer, "_RENEW_SECONDS", 7)
    append(writer, 11)
    follower = Follower(writer, Schedule(10**6, 10**6))
    follower.connect()
    follower.receive(encode_entries(10, 1, [entry(11)]))
    follower.caught_up(11_500)
    indexes = count(12)

    def five_seconds_later(key):
        index, changes = next(indexes), Layer()
        changes.puts[key] = b"{}"
        clock.now += 5
        writer.reported()
        follower.receive(encode_entries(index - 1, 1, [Entry(1, index, encode(changes, earliest(index * 5000)))]))
        follower.caught_up(index * 5000 + 1)
        return index * 5000

    place.proxy.requests.clear()
    for _ in range(10 * 12):
        assert five_seconds_later(ARCHIVES_KEY) - follower.restorable_ms <= 60_000
    written = [path for method, path in place.proxy.requests if method != "GET"]
    assert (len(written), len(set(written)), any("head" in path for path in written)) == (10, 10, False)
    changed = five_seconds_later(b"a key")
    assert follower.restorable_ms == changed - 1, "a change does not wait"
    five_seconds_later(ARCHIVES_KEY)
    assert restore_points.spans(place.store())[0].last_ms == follower.restorable_ms > changed


def test_a_damaged_last_object_is_reported(place):
    append(place.begun(), 11, 12)
    place.server.write(place.names("/entries/")[-1], b"damaged")
    (span,) = restore_points.spans(place.store())
    assert (span.last_index, span.damage.endswith("it cannot be decrypted")) == (11, True)


def test_a_process_that_reports_to_the_cluster_keeps_the_lock_without_a_request(place, monkeypatch):
    place.begun()
    store = place.store()
    assert store.lock(CLUSTER) is None
    monkeypatch.setattr(bucket_store, "_LOCK_SECONDS", 0)
    place.proxy.requests.clear()
    assert (store.lock(CLUSTER, in_use=True), place.proxy.requests) == (None, [])
    assert store.lock(CLUSTER) is not None


def test_old_objects_and_abandoned_parts_are_deleted(place, monkeypatch):
    monkeypatch.setattr(bucket_writer, "_ABANDONED_SECONDS", -1)
    former = place.begun()
    former.note(Status(10, 10, 10_000))
    former.keep_timeline()
    add_backup(former, 10, bytes(5000))
    append(former, 11, 12, 13)
    with former.draft().writing() as abandoned:
        abandoned.write(bytes(5000))
    add_backup(former, 12, bytes(5000))
    former.prune(now=13, keep=1)
    former.clean_up()
    assert [name.split("/")[3:5] for name in place.names("/clusters/")] == [
        *(["2", kind] for kind in ("backups", "entries", "parts")),
        ["head"],
    ]
    assert place.restored() == (bytes(5000), [entry(13)])


HURRIED = """
import sys
from elastickv import cli
from elastickv.tools.object_storage import bucket_store
from elastickv.tools.object_storage import bucket_writer
from elastickv.tools.archiving import reporting
reporting._REPORT_SECONDS = bucket_store.BucketStore.poll_seconds = 0.3
reporting._SILENT_SECONDS = bucket_writer._IDLE_SECONDS = 1
bucket_writer._RENEW_SECONDS, bucket_store._LOCK_SECONDS = 0.5, 2.5
sys.exit(cli.main())
"""


@pytest.mark.slow
def test_a_cluster_is_archived_through_faults_and_restored(place, make_cluster, tmp_path):
    cluster, former = make_cluster(1), make_cluster(1)
    (node,) = cluster.nodes
    flags = ["--address", f"{former['n1'].address},{node.address}", "--raftDataDir", node.data_dir]

    def start():
        process = subprocess.Popen([sys.executable, "-c", HURRIED, "archive", place.location, *flags])
        place.stack.enter_context(process)
        place.stack.callback(process.kill)
        return process

    def write(name):
        with node.redis() as client:
            client.set(name, os.urandom(100_000))
        return time.time() + 0.001

    def restorable():
        return node.status()["archive_restorable"] or 0

    def warning():
        return " ".join(each.text for each in notices(ask_members([node.address], 10), [], time.time() + 3600))

    def wait_for(moment):
        cluster.wait_until(lambda: restorable() > moment, "the write is archived")

    first = start()
    wait_for(write("first"))
    second = start()
    place.proxy.fault = lambda *_: time.sleep(0.2)
    wait_for(write("slow"))
    for fault in (403, "away"):
        place.proxy.fault = lambda *_, fault=fault: fault
        moment, seen = write(str(fault)), len(place.proxy.requests)
        cluster.wait_until(lambda seen=seen: len(place.proxy.requests) > seen + 5, "the archivers try again")
        assert restorable() < moment
        if fault == 403:
            reason = "on " + socket.gethostname() + ": cannot"
            cluster.wait_until(lambda reason=reason: reason in warning(), "the warning has the machine and the reason")
    place.proxy.fault = lambda *_: None
    wait_for(moment)
    first.kill()
    second.kill()
    start()
    until = write("killed")
    wait_for(until)
    wait_for(write("later"))

    lines = []
    assert verify([place.location, "--scratch", str(tmp_path)], {}, lines.append) == 0
    assert lines[0].startswith("the backup can be used")
    (span,) = restoring.overview(place.location)[0]["ranges"]
    assert span["cluster_id"] == node.status()["cluster_id"]
    choice = ["--until", f"{until:.3f}", "--cluster", span["cluster_id"], "--json"]
    assert restore([place.location, *choice, "--raftDataDir", str(tmp_path / "restored")], {}, lines.append) == 0
    assert json.loads(lines[1])["entries_left_out"] > 0
    old, new = span["cluster_id"], json.loads(lines[1])["cluster_id"]
    assert (new[:16] == old[:16], new[16:] == old[16:]) == (False, True), "the ID shows whose data it has"
    with closing(LmdbEngine(tmp_path / "restored" / "state")) as engine:
        keys = b" ".join(key for key, _ in engine.scan(b"", b"\xff"))
    assert [name in keys for name in (b"first", b"slow", b"403", b"away", b"killed", b"later")] == [True] * 5 + [False]
