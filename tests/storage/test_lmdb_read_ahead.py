"""A scan of everything asks for each page before it needs it, and for only a few at a time."""

import mmap
import os
import random
from itertools import islice
from unittest.mock import patch

import lmdb
import pytest

from elastickv.storage.pages import read_ahead as lmdb_read_ahead
from elastickv.storage.pages.read_ahead import ReadAhead

WINDOW = 1 << 20


@pytest.fixture
def filled(tmp_path):
    """Returns a function that writes values of a size in a random order. Each value begins with its key."""
    with lmdb.Environment(str(tmp_path), map_size=1 << 30, max_dbs=1, sync=False) as environment:

        def fill(count, size, *, in_order=False):
            main, data = environment.open_db(None), environment.open_db(b"data")
            with environment.begin(write=True, db=data) as transaction:
                for number in range(count) if in_order else random.Random(1).sample(range(count), count):
                    transaction.put(b"%08d" % number, (b"<%08d>" % number).ljust(size, b"."))
            transaction = environment.begin(db=data)
            return transaction.get(b"data", db=main), transaction.cursor().iternext()

        yield fill


@pytest.mark.parametrize(("count", "size"), [(20_000, 1000), (1500, 20_000)])
@pytest.mark.parametrize("skipped_share", [0, 0.7])
def test_pages_are_requested_shortly_before_they_are_needed(tmp_path, filled, monkeypatch, count, size, skipped_share):
    monkeypatch.setattr(lmdb_read_ahead, "_GAP_PAGES", 0)
    record, pairs = filled(count, size)
    content = (tmp_path / "data.mdb").read_bytes()
    requested, unread = bytearray(), set()
    skipped = int(count * skipped_share)
    ahead = ReadAhead(tmp_path / "data.mdb", record, mmap.PAGESIZE)

    def advise(_, start, length, advice):
        if advice == os.POSIX_FADV_WILLNEED:
            requested.extend(content[start : start + length])
            unread.update(part[:8] for part in content[start : start + length].split(b"<")[1:])

    with patch.object(os, "posix_fadvise", advise):
        for seen, (key, _) in enumerate(ahead.beside(islice(pairs, skipped, None), b"%08d" % skipped, WINDOW), 1):
            assert key in unread
            assert len(requested) < (seen / count) * len(content) + 4 * WINDOW
    assert seen == count - skipped


@pytest.mark.parametrize(("count", "size"), [(30_000, 100), (3000, 2500), (20, 500_000)])
def test_a_file_in_the_order_of_its_keys_is_requested_in_large_pieces(tmp_path, filled, count, size):
    record, pairs = filled(count, size, in_order=True)
    with patch.object(os, "posix_fadvise") as advise:
        assert len(list(ReadAhead(tmp_path / "data.mdb", record, mmap.PAGESIZE).beside(pairs))) == count
    lengths = [call.args[2] for call in advise.call_args_list if call.args[3] == os.POSIX_FADV_WILLNEED]
    assert sum(lengths) > count * size
    assert sum(lengths) / len(lengths) > 80 << 10
    assert max(lengths) <= 128 << 10, "Linux may ignore the rest"


@pytest.mark.parametrize("count", [0, 1, 3000])
def test_the_scan_is_complete_whatever_the_file_contains(tmp_path, filled, count):
    record, pairs = filled(count, 1000)
    other = tmp_path / "other"
    other.write_bytes(random.Random(1).randbytes(8 << 20))
    assert len(list(ReadAhead(other, record, mmap.PAGESIZE).beside(pairs))) == count
