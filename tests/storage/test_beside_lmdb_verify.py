"""Our own reading of the pages agrees with `lmdb.verify`, which the makers of the library have written."""

import threading
from collections import Counter
from contextlib import closing
from random import Random

import pytest
from lmdb.verify import VerifyError, verify

from elastickv.long_work import Kind, Work
from elastickv.storage.codec import Corruption
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.io.bulk import BulkReader, BulkThrottle
from elastickv.storage.pages.checking import check
from elastickv.storage.pages.compact import CompactPages
from elastickv.storage.pages.file_order import parsing
from elastickv.storage.pages.layout import Header, newest_meta
from elastickv.storage.state.lmdb_engine import LmdbEngine
from tests.kit.clusters.damage import PAGE, StateFile


def write_state(directory, rng):
    """A tree of three levels, with large values and free pages."""
    with closing(LmdbEngine(directory)) as engine:
        for _ in range(6):
            keys = [b"%03d" % rng.randrange(400) * 60 for _ in range(150)]
            puts = {key: rng.choice([None, bytes(rng.choice([10, 10, 900, 3000, 9000]))]) for key in keys * 2}
            engine.write(WriteBatch(Applied(1, 1), puts | dict.fromkeys(keys[:90], b"v"), format_version=3))
            engine.refresh()


def our_copy(file):
    """Check the file as after a crash, and return its compact copy. Raises Corruption."""
    with closing(BulkReader(file, BulkThrottle(threading.Event()))) as reader:
        with parsing():
            metas = [Header.of(reader.read(at, PAGE)) for at in (0, newest_meta(reader.read).page_bytes)]
        header = max(metas, key=lambda meta: meta.transaction)
        check(reader, header, Work(Kind.VERIFY), file.parent)
        pages, copy = CompactPages(reader, header), b""
        while part := pages.read(len(copy), 1 << 20):
            copy += part
        return copy


def complaints(file):
    try:
        return verify(str(file), subdir=False)
    except VerifyError as error:
        return [str(error)]


@pytest.mark.parametrize("seed", range(3))
def test_an_intact_file_and_our_copy_of_it_pass(tmp_path, seed):
    write_state(tmp_path, Random(seed))
    (tmp_path / "copy").write_bytes(our_copy(tmp_path / "data.mdb"))
    assert complaints(tmp_path / "data.mdb") == complaints(tmp_path / "copy") == []


def test_we_pass_on_no_damage_that_it_finds(tmp_path):
    """Either we refuse the file, or our copy is sound, because the damage is in a part that a copy leaves out."""
    rng, outcomes = Random(1), Counter()
    write_state(tmp_path, rng)
    file = StateFile(tmp_path)
    pages = file.pages()
    trees = [page for page, kind in pages.items() if kind in ("branch", "leaf")]
    for _ in range(400):
        page = rng.choice(rng.choice([trees, list(pages)]))
        starts = [
            page * PAGE,
            page * PAGE + 8,
            page * PAGE + 16,
            *(list(file.nodes(page))[:3] if page in trees else ()),
        ]
        offset = rng.choice(starts) + rng.randrange(8)
        file.flip(offset, 1 << rng.randrange(8))
        try:
            (tmp_path / "copy").write_bytes(our_copy(file.path))
        except Corruption:
            outcomes["both refuse" if complaints(file.path) else "only we refuse"] += 1
        else:
            assert complaints(tmp_path / "copy") == [], f"byte {offset % PAGE} of the {pages[page]} page {page}"
            outcomes["harmless"] += 1
        file.write(offset, file.content[offset : offset + 1])
    assert outcomes["both refuse"] > 200, outcomes
