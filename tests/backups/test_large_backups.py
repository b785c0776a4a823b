"""The tools that restore a backup handle its records in bulk, and read the restored copy in large requests."""

import io
import os
import socket
import subprocess
from collections import Counter
from contextlib import closing
from random import Random
from unittest.mock import patch

import pytest
import redis
import xxhash

from elastickv.formats import SUPPORTED
from elastickv.long_work import Kind, Work
from elastickv.redis_api.values.database import Databases
from elastickv.redis_api.values.kinds import KINDS
from elastickv.redis_api.values.records import RecordType
from elastickv.storage.backup_file import BackupReader, End, Header, encode_end, encode_header, encode_pair
from elastickv.storage.codec import Corruption
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.storage.state.records import Records
from elastickv.tools.backups.verify import verify
from elastickv.tools.recovery.directories import restore, restored_view
from tests.kit.compiled import needs_source
from tests.kit.fakes.view import FakeView
from tests.kit.noise import incompressible
from tests.kit.thresholds import set_thresholds

PAIRS = [(b"r%05d" % number, incompressible(number % 4 * 1000, number)) for number in range(3000)]


def backup_of(pairs, format_version=SUPPORTED.newest):
    header = Header(format_version, "0.6.0", "c" * 32, index=7, term=3, unix_ms=1000)
    body = b"".join(encode_pair(key, value) for key, value in pairs)
    data = encode_header(header) + body + encode_end(header, End(len(pairs), xxhash.xxh3_128_hexdigest(body)))
    return BackupReader(io.BytesIO(data), "file", len(data))


def spy(owner, name):
    return patch.object(owner, name, autospec=True, side_effect=getattr(owner, name))


@needs_source
@pytest.mark.parametrize("format_version", [2, SUPPORTED.newest])
def test_a_restore_appends_in_small_commits_and_shows_its_progress(tmp_path, format_version):
    set_thresholds(backup_block_bytes=100_000, restore_commit_bytes=500_000)
    backup, work, seen = backup_of(PAIRS, format_version), Work(Kind.RESTORE), []
    advance = work.advance
    work.advance = lambda size: (advance(size), seen.append(work.progress()))
    with spy(Records, "find") as searches, spy(LmdbEngine, "append") as commits:
        restore(backup, tmp_path, "n1", "127.0.0.1:1", work=work)
    assert searches.call_count < 20
    assert max(sum(len(value) for _, value in call.args[1]) for call in commits.call_args_list) < 600_000
    assert {(progress.step, progress.total_bytes) for progress in seen} == {("restoring", backup.size_bytes)}
    assert seen[0].done_bytes < 0.2 * backup.size_bytes < 0.8 * backup.size_bytes < seen[-1].done_bytes
    with closing(LmdbEngine(tmp_path / "state")) as engine:
        assert list(engine.scan(b"", b"")) == PAIRS
        assert engine.lacks_checksums == (format_version == 2)


def test_records_that_are_not_in_order_are_not_lost(tmp_path):
    restore(backup_of(PAIRS[5:10] + PAIRS[:5]), tmp_path, "n1", "127.0.0.1:1")
    with restored_view(tmp_path, 0) as view:
        assert list(view.scan(b"", b"")) == PAIRS[:10]


@pytest.mark.parametrize("short_scan_bytes", [1, 20_000])
def test_only_long_scans_of_a_restored_copy_read_ahead(tmp_path, short_scan_bytes):
    restore(backup_of(PAIRS), tmp_path, "n1", "127.0.0.1:1")
    with restored_view(tmp_path, 0) as view, spy(os, "posix_fadvise") as advice:
        assert list(view.scan(b"r00100", b"r00110")) == PAIRS[100:110]
        assert not advice.called
        set_thresholds(short_scan_bytes=short_scan_bytes)
        assert list(view.scan(b"r00010", b"r02900")) == PAIRS[10:2900]
        sizes = [call.args[2] for call in advice.call_args_list if call.args[3] == os.POSIX_FADV_WILLNEED]
        assert list(view.scan(b"r00010", b"r02900", reverse=True)) == PAIRS[10:2900][::-1]
    assert sum(sizes) > sum(len(value) for _, value in PAIRS[100:2900])
    assert sum(sizes) / len(sizes) > 32 << 10


def redis_records():
    view = FakeView()
    databases = Databases(view, 4, Random(1))

    def fill(_):
        databases.load()
        for number in range(3000):
            databases.numbered[0].set_string(b"%d" % number, b"value")
        KINDS[RecordType.SET].save(databases.numbered[3], b"rare", [b"member"], 0)
        KINDS[RecordType.LIST].save(databases.numbered[3], b"expired", [b"element"], 1)
        databases.save_sizes()

    view.run(fill)
    return list(view.dump().items())


def test_verify_asks_its_node_only_for_the_keys_that_it_reads(tmp_path):
    with spy(redis.Redis, "execute_command") as requests:
        found = verify(backup_of(redis_records()), tmp_path)
    assert found.redis_keys == {"string": 3, "set": 1}
    commands = Counter(call.args[1] for call in requests.call_args_list)
    assert commands.total() - commands["DBSIZE"] < 20


def test_no_other_program_can_take_the_ports_before_the_node_of_verify_listens(tmp_path, monkeypatch):
    start, tried_ports = subprocess.Popen, []

    def start_after_other_program(command, **options):
        for port in (int(flag.rpartition(":")[2]) for flag in command if "=127.0.0.1:" in flag):
            with socket.socket() as other, pytest.raises(OSError, match="in use"):
                other.bind(("127.0.0.1", port))
            tried_ports.append(port)
        return start(command, **options)

    monkeypatch.setattr(subprocess, "Popen", start_after_other_program)
    assert verify(backup_of(redis_records()), tmp_path).redis_keys == {"string": 3, "set": 1}
    assert len(tried_ports) == 3


@needs_source
def test_verify_notices_a_record_that_the_restore_has_lost(tmp_path, monkeypatch):
    append = LmdbEngine.append
    monkeypatch.setattr(LmdbEngine, "append", lambda engine, pairs: append(engine, pairs[1:]))
    with pytest.raises(Corruption, match="the restored data differs"):
        verify(backup_of(PAIRS[:10]), tmp_path)
