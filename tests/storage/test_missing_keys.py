"""The keys in a leaf prove that a key is missing: no value of a neighbour is read, and damage still hides no key."""

import mmap
import tempfile
from contextlib import closing, suppress
from pathlib import Path
from random import Random

import pytest
from xxhash import xxh3_64_digest

from elastickv.storage.codec import DamagedState
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.key_kinds import SEED_KEY
from elastickv.storage.pages.layout import BRANCH, LEAF, Page, kind_of
from elastickv.storage.state.lmdb_engine import LmdbEngine
from tests.kit.cold_state import BUILD, ColdState

SEED = 12345
PREFIXES = {"key": b"R\0\0\0\1", "field": b"E" + bytes(8), "member": b"E" + bytes(8) + b"m"}


def physical(prefix, number):
    name = b"name:%d" % number + b"-" * 100
    return prefix + xxh3_64_digest(name, SEED) + name


def fill(directory, keys, size):
    with closing(LmdbEngine(directory)) as engine:
        puts = dict.fromkeys(keys, b"v" * size) | {SEED_KEY: SEED.to_bytes(8)}
        engine.write(WriteBatch(Applied(), puts, format_version=3))


@pytest.fixture(params=PREFIXES.values(), ids=PREFIXES)
def prefix(request):
    return request.param


@pytest.fixture
def cold(prefix):
    BUILD.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=BUILD) as name:
        fill(Path(name), [physical(prefix, number) for number in range(2000)], 5000)
        with closing(ColdState(Path(name))) as cold:
            yield cold


def values_among(cold, offsets):
    offsets = [offset for offset in offsets if offset > 1 << 20]  # opening the file reads ahead
    with cold.path.open("rb") as file:
        pages = [(file.seek(offset), file.read(mmap.PAGESIZE))[1] for offset in offsets]
    return sum(b"vvvvvvvv" in page for page in pages)


def fetch_missing(cold, prefix):
    keys = sorted(physical(prefix, number) for number in range(2000, 2100))[2:-2]
    for key in keys:
        cold.fetch(lambda key=key: cold.pages.of_key(key))
    return keys


@pytest.mark.parametrize("has_flushed", [False, True])
def test_a_missing_key_reads_no_value(cold, prefix, has_flushed):
    before, keys = cold.cached(), fetch_missing(cold, prefix)
    if has_flushed:
        cold.engine.write(WriteBatch(Applied(), {b"z": b""}))
        cold.engine.refresh()
        assert [cold.engine.get(key) for key in keys] == [None] * len(keys)
        assert values_among(cold, cold.cached() - before) <= 2  # the neighbours of z
    else:
        fetched = cold.cached()
        assert [cold.engine.get(key) for key in keys] == [None] * len(keys)
        assert cold.cached() == fetched
        assert values_among(cold, fetched - before) == 0


def test_a_new_key_reads_no_value_and_is_found_afterwards(cold, prefix):
    before, keys = cold.cached(), fetch_missing(cold, prefix)
    cold.engine.write(WriteBatch(Applied(), dict.fromkeys(keys[1:], b"new") | {keys[0]: None}))
    assert values_among(cold, cold.cached() - before) == 0
    cold.engine.write(WriteBatch(Applied(), {keys[1]: None}))  # the proofs are older than this transaction
    cold.engine.refresh()
    assert [cold.engine.get(key) for key in keys] == [None, None] + [b"new"] * (len(keys) - 2)


def key_bytes_in(content):
    """Yield the offset of each byte of the keys and of the pointers to nodes."""
    for offset in range(8192, len(content), 4096):
        if kind_of(data := content[offset : offset + 4096]) in (BRANCH, LEAF):
            page = Page(data, offset // 4096)
            if page.is_leaf and page.key(0) in (b"data", b"applied"):
                continue
            for index, node in enumerate(page.offsets()):
                yield from range(offset + node + 8, offset + node + 8 + min(len(page.key(index)), 22))


def test_a_damaged_key_is_never_taken_for_a_missing_one(tmp_path):
    keys = [physical(b"R\0\0\0%c" % (number % 3 + 1), number) for number in range(150)]
    fill(tmp_path, keys, 100)
    file, rng, proofs = tmp_path / "data.mdb", Random(1), 0
    content = file.read_bytes()
    for offset in rng.sample(list(key_bytes_in(content)), 500):
        damaged = bytearray(content)
        damaged[offset] ^= 1 << rng.choice([0, 0, 1, 1, 4, 7])
        file.write_bytes(damaged)
        with closing(LmdbEngine(tmp_path)) as engine:
            pages = engine.cold_pages()
            new_keys = [physical(b"R\0\0\0%c" % (number % 3 + 1), number) for number in range(150, 300)]
            for key in keys + new_keys:
                pages.of_key(key)
            assert pages.missing.keys().isdisjoint(keys)
            proofs += len(pages.missing)
            proven = list(pages.missing)
            engine.write(WriteBatch(Applied(), dict.fromkeys(proven, b"new")))
            engine.refresh()
            for key in keys + proven:
                with suppress(DamagedState):
                    engine.cold_pages().of_key(key)
                    assert engine.get(key) is not None
    assert proofs > 500 * 100
