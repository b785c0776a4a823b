"""Estimates of the space of a range of keys, judged by LMDB's own count of the pages that the range has added."""

from contextlib import closing, contextmanager
from random import Random

import pytest

from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.pages.samples import TreeSamples
from elastickv.storage.state.lmdb_engine import LmdbEngine


@contextmanager
def samples_of(engine, seed=1):
    """Yield the samples, and the list of the pages that they have read."""
    pages = []
    with closing(engine.fixed_state()) as snapshot, snapshot.tree_in_file() as tree, tree.file.open("rb") as file:

        def read_page(number):
            pages.append(number)
            file.seek(number * tree.page_bytes)
            return file.read(tree.page_bytes)

        yield TreeSamples(read_page, tree.database, Random(seed)), pages


@pytest.fixture
def engine(tmp_path):
    with closing(LmdbEngine(tmp_path)) as opened:
        opened.write(WriteBatch(Applied(), format_version=3))
        yield opened


def test_an_empty_database_has_no_samples(engine):
    with samples_of(engine) as (samples, _):
        assert list(samples.draw(b"a", b"z", 8)) == []


def test_enough_draws_yield_each_record_of_a_range_once(engine):
    keys = [b"%05d" % (2 * number) + b"k" * 150 for number in range(2000)]  # three levels
    engine.write(WriteBatch(Applied(), dict.fromkeys(keys, b"v")))
    rng = Random(1)
    with samples_of(engine) as (samples, _):
        for _ in range(40):
            first = rng.randrange(4100)
            start, end = (b"%05d" % at + rng.choice([b"", b"k" * 150]) for at in (first, first + rng.randrange(900)))
            found = [(sample.key, sample.weight) for sample in samples.draw(start, end, 10**6)]
            assert found == [(key, 1) for key in keys if start <= key < end]


@pytest.mark.parametrize("records", [20_000, pytest.param(2_000_000, marks=pytest.mark.slow)])
def test_an_estimate_is_near_the_true_size_and_reads_few_pages(engine, records):
    rng, true_bytes = Random(1), {}
    ranges = {
        b"a": (records, [10]),
        b"b": (200, [100, 3000, 50_000]),
        b"c": (records // 10, [0, 10, 300, 300, 5000]),
        b"d": (records, [30]),
    }
    for prefix, (count, sizes) in ranges.items():
        before = engine.used_bytes()
        engine.append([(prefix + b"%020d" % number, bytes(rng.choice(sizes))) for number in range(count)])
        true_bytes[prefix] = engine.used_bytes() - before
    for seed in range(5):
        for prefix, size in true_bytes.items():
            with samples_of(engine, seed) as (samples, pages):
                assert samples.size_bytes(prefix, prefix + b"\xff", 32) == pytest.approx(size, rel=0.3)
                assert len(pages) <= 3 * 32
                records_found = sum(sample.weight for sample in samples.draw(prefix, prefix + b"\xff", 32))
                assert len(ranges[prefix][1]) > 1 or records_found == pytest.approx(records, rel=0.3)
