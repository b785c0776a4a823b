"""The walk that predicts LMDB's reads, judged by the kernel: after a fetch, LMDB itself must load no further page."""

import ctypes
import errno
import mmap
import os
import threading
from contextlib import closing
from itertools import islice
from random import Random

import pytest

from elastickv.storage.io import file_systems, page_cache
from elastickv.storage.io.bulk import BulkReader, BulkThrottle
from elastickv.storage.io.page_cache import CachedFile
from elastickv.storage.pages.uncached import WHOLE_SCAN, ColdPages
from tests.kit.cold_state import KEYS, ColdState


def test_a_walk_loads_nothing(cold):
    before = cold.cached()
    assert all(cold.pages.of_key(key) for key in KEYS[200::50])  # opening the file has read its beginning
    assert sum(cold.pages.has_sample(Random(seed).getrandbits(64)) for seed in range(50)) < 5
    assert cold.cached() == before


@pytest.mark.parametrize("kind", ["present", "missing"])
def test_a_fetched_key_needs_no_further_page(cold, kind):
    keys = [*Random(2).sample(KEYS, 150), KEYS[0], KEYS[77], KEYS[-1]]
    keys = keys if kind == "present" else [b"0", b"z", *(key + b"x" for key in keys)]
    for key in keys:
        cold.fetch(lambda key=key: cold.pages.of_key(key))
    fetched = cold.cached()
    assert [cold.engine.get(key) is not None for key in keys] == [kind == "present"] * len(keys)
    assert cold.cached() == fetched
    assert len(fetched) < cold.path.stat().st_size // mmap.PAGESIZE // 3


@pytest.mark.parametrize("reverse", [False, True])
def test_a_fetched_span_needs_no_further_page(cold, reverse):
    rng = Random(3)
    spans = [(b"", b"", 40), (KEYS[-3], b"", 40), (b"", KEYS[2], 40)]
    for first in rng.sample(range(len(KEYS) - 50), 25):
        spans.append((KEYS[first] + rng.choice([b"", b"x"]), KEYS[first + rng.choice([1, 9, 45])], rng.choice([1, 16])))
    covered = []
    for start, end, records in spans:
        cold.fetch(lambda span=(start, end, reverse, records): cold.pages.of_range(*span)[0])
        covered.append(cold.pages.of_range(start, end, reverse, records)[1])
    fetched = cold.cached()
    for (start, end, records), count in zip(spans, covered, strict=True):
        pairs = list(islice(cold.engine.scan(start, end, reverse=reverse), count))
        assert len(pairs) == count or (count == WHOLE_SCAN and len(pairs) <= records)
    assert cold.cached() == fetched


def test_a_cached_state_lacks_nothing(cold):
    cold.path.read_bytes()
    assert not any(cold.pages.of_key(key) for key in KEYS[::7])
    assert all(cold.pages.has_sample(Random(seed).getrandbits(64)) for seed in range(100))


def test_nonsense_in_the_pages_ends_the_walk(tmp_path):
    rng = Random(4)
    for _ in range(200):
        pages = [bytearray(rng.randbytes(4096)) for _ in range(4)]
        for page in pages:
            page[10:14] = bytes([rng.choice([1, 2]), 0, rng.randrange(16, 60), 0])
            page[16:60] = b"".join(rng.randrange(4200).to_bytes(2, "little") for _ in range(22))
        (tmp_path / "file").write_bytes(b"".join(pages))
        record = (
            bytes(6)
            + rng.choice([1, 2, 60000]).to_bytes(2, "little")
            + bytes(32)
            + bytes([rng.randrange(6)])
            + bytes(7)
        )
        with closing(CachedFile(tmp_path / "file")) as file:
            tree = ColdPages(file, record, 4096)
            assert (tree.of_key(b"k"), tree.of_range(b"a", b"z", True, 16)[0], tree.has_sample(7)) == ([], [], True)


def test_a_closed_state_lacks_nothing(cold):
    cold.engine.close()
    assert cold.pages.of_key(KEYS[5]) == []


def test_a_file_whose_reads_never_reach_the_page_cache_counts_as_cached_for_a_while(cold, monkeypatch):
    offset = cold.path.stat().st_size // 2 // mmap.PAGESIZE * mmap.PAGESIZE
    monkeypatch.setattr(os, "pread", lambda *_: b"")
    for _ in range(64):
        assert not cold.file.has(offset, 1)
        cold.file.load(offset, 1)
    assert cold.file.has(offset, 1)
    assert cold.file.warning.endswith("does not stay in that cache")
    cold.file._ask_again_at -= 601
    assert (cold.file.has(offset, 1), cold.file.warning) == (False, "")


@pytest.mark.parametrize("call", ["mincore", "mmap"])
def test_a_call_that_fails_is_reported_once_and_repeated_later(cold, monkeypatch, call):
    def fail(*_):
        ctypes.set_errno(errno.ENOMEM)
        return ctypes.c_void_p(-1).value

    offset, warnings = cold.path.stat().st_size // 2, []
    with closing(CachedFile(cold.path, warnings.append)) as file:
        with monkeypatch.context() as patch:
            patch.setattr(page_cache._libc, call, fail)
            for _ in range(2):
                assert file.has(offset, 1)
                assert warnings == [file.warning]
                file._ask_again_at -= 11
        assert file.warning.endswith(f"delays all clients: {call} has failed: {os.strerror(errno.ENOMEM)}")
        assert (file.has(offset, 1), file.warning) == (False, "")


def report_all_as_cached(address, size, vector):
    vector.raw = b"\1" * len(vector)
    return 0


@pytest.mark.parametrize(
    ("owner", "name", "replacement", "reason"),
    [
        (page_cache._libc, "mincore", report_all_as_cached, "the kernel reports every page as cached"),
        (file_systems, "_kind", lambda path: 0x2FC12FC1, "ZFS has a cache of its own"),
    ],
)
def test_a_useless_answer_of_the_kernel_is_logged_at_once(state, monkeypatch, caplog, owner, name, replacement, reason):
    monkeypatch.setattr(owner, name, replacement)
    with closing(ColdState(state)) as cold:
        assert cold.engine.page_cache_warning().endswith(reason)
        assert caplog.messages == [cold.engine.page_cache_warning()]
        assert cold.pages.of_key(KEYS[5]) == []
        with closing(BulkReader(cold.path, BulkThrottle(threading.Event()))) as reader:
            assert reader.cold_percent() == 100
