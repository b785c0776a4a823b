"""Compressed records read like plain ones, and the catalog of their dictionaries is exact."""

import shutil
import threading
from contextlib import closing
from functools import partial
from random import Random
from types import SimpleNamespace

import lmdb
import pytest
import zstandard

from elastickv.errors import KvError
from elastickv.kv import keyspace
from elastickv.long_work import Kind, Work
from elastickv.redis_api.values import database
from elastickv.runtime.copies.sorted_records import SortedRecords
from elastickv.storage import key_kinds
from elastickv.storage.backup_file import encode_pairs
from elastickv.storage.checksums import checked, is_compressed
from elastickv.storage.codec import Corruption, DamagedState
from elastickv.storage.compression import frames
from elastickv.storage.compression.packing import Learning
from elastickv.storage.compression.training import Samples
from elastickv.storage.engine import Applied, ErasingStep, WriteBatch
from elastickv.storage.io.bulk import BulkThrottle
from elastickv.storage.mark import decode_mark
from elastickv.storage.pages.arriving import ArrivingFile
from elastickv.storage.pages.checking import check_compact_file
from elastickv.storage.state.drafts import write_copy
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.storage.state.rescue import Rescue
from elastickv.thresholds import THRESHOLDS
from tests.formats import released
from tests.kit.compiled import IS_COMPILED
from tests.kit.similar_documents import document

STOP = threading.Event()


@pytest.fixture(autouse=True)
def _few_samples():
    THRESHOLDS.sampled_bytes, THRESHOLDS.training_pause_bytes = 64 << 10, 128 << 10


def documents(first, count, kind=0, prefix=b"r"):
    return {b"%b%06d" % (prefix, number): document(number, kind) for number in range(first, first + count)}


def write(engine, puts=None, version=7, **further):
    engine.write(WriteBatch(Applied(), puts or {}, format_version=version, **further))
    engine.refresh()


def raw(engine, database=b"data"):
    with engine._environment.begin(database) as transaction:
        return dict(transaction.cursor())


def catalog(engine):
    return decode_mark(raw(engine, b"mark")[b"applied"]).catalog


def check(engine):
    with closing(engine.copy()) as copy:
        copy.check(STOP, Work(Kind.VERIFY), engine.directory)


@pytest.fixture
def engine(tmp_path):
    with closing(LmdbEngine(tmp_path / "state")) as engine:
        yield engine


@pytest.mark.parametrize("seed", range(4))
def test_all_readers_agree_with_a_model_and_the_catalog_with_the_file(engine, seed):
    rng, model, seen = Random(seed), {}, set()
    THRESHOLDS.sampled_bytes = THRESHOLDS.training_pause_bytes = 16 << 10
    for step in range(40):
        puts, ranges = {}, []
        if rng.random() < 0.3:
            prefix = rng.choice([b"r", b"E"])
            ranges = [(b"%b%06d" % (prefix, low := rng.randrange(600)), b"%b%06d" % (prefix, low + 300))]
            model = {key: value for key, value in model.items() if not ranges[0][0] <= key < ranges[0][1]}
        else:
            puts = documents(rng.randrange(500), 150, step // 10, rng.choice([b"r", b"E"]))
            for key in rng.sample(sorted(puts), 30):
                puts[key] = rng.choice([None, b"", b"short", rng.randbytes(3000), bytes(70_000)])
            model = {key: value for key, value in (model | puts).items() if value is not None}
        write(engine, puts, ranges=ranges, erasing=ErasingStep(100) if ranges or step % 2 else None)
        assert dict(engine.scan(b"", b"")) == model
        packed = [record[:-4] for key, record in raw(engine).items() if is_compressed(key, record)]
        assert engine.saved_bytes == sum(frames.length_of(record) - len(record) for record in packed)
        counts = {entry.digest[:2]: entry.records for entry in catalog(engine).entries}
        numbers = [number for record in packed if (number := frames.number_of(record)) != b"\0\0"]
        assert counts == {number: numbers.count(number) for number in numbers}
        assert len(raw(engine, b"mark")) == 1 + 2 * len(counts)
        seen |= set(counts)
    assert len(seen) > 4
    assert {key: engine.get(key) for key in model} == dict(engine.scan(b"", b"", reverse=True)) == model
    check(engine)
    with closing(Rescue(engine.directory)) as rescue:
        assert dict(rescue.records()) == model
    with closing(engine.fixed_state()) as state, closing(SortedRecords(BulkThrottle(STOP))) as records:
        with state.tree_in_file() as tree:
            size = records.read(tree, b"", Work(Kind.BACKUP))
        assert b"".join(step.data for step in records.steps([])) == encode_pairs(sorted(model.items()))
        assert size == sum(len(key) + len(value) for key, value in model.items())


def test_a_record_is_a_frame_that_zstd_reads_with_the_stored_dictionary(engine):
    write(engine, documents(0, 1000))
    (entry,), record = catalog(engine).entries, raw(engine)[b"r000999"]
    copies = raw(engine, b"mark")
    assert copies[b"0" + entry.digest] == copies[b"z" + entry.digest]
    zstd = zstandard.ZstdDecompressor(zstandard.ZstdCompressionDict(copies[b"0" + entry.digest]))
    assert zstd.decompress(zstandard.FRAME_HEADER + record[:-9]) == document(999)
    assert len(record) < len(document(999)) / 3


def test_the_recorded_bytes_of_a_record_still_open():
    record = bytes.fromhex("602c0055000018616263010026aa6e08000000012c8bc19743")
    assert checked(b"key", record, frames.NO_DICTIONARIES.unpack) == b"abc" * 100


@pytest.mark.parametrize(("version", "compresses"), [(6, True), (7, False)])
def test_nothing_is_compressed_before_finalize_or_against_the_flag(tmp_path, version, compresses):
    with closing(LmdbEngine(tmp_path, compresses=compresses)) as engine:
        write(engine, documents(0, 500), version)
        assert {key: record[:-4] for key, record in raw(engine).items()} == documents(0, 500)
        assert list(raw(engine, b"mark")) == [b"applied"]


def test_nothing_is_compressed_while_records_lack_checksums(engine):
    write(engine, documents(0, 10), 2)
    write(engine, documents(10, 500))
    assert engine.lacks_checksums
    assert engine.saved_bytes == 0


def test_an_engine_that_does_not_compress_reads_and_releases_compressed_records(tmp_path):
    with closing(LmdbEngine(tmp_path)) as engine:
        write(engine, documents(0, 500))
    with closing(LmdbEngine(tmp_path, compresses=False)) as engine:
        assert dict(engine.scan(b"", b"")) == documents(0, 500)
        write(engine, documents(0, 500))
        assert (engine.saved_bytes, list(raw(engine, b"mark"))) == (0, [b"applied"])


def test_random_values_take_no_more_space_and_few_are_even_tried(engine, monkeypatch):
    tried, compress, rng = [], Learning.compress, Random(1)
    THRESHOLDS.training_pause_bytes = 64 << 20
    monkeypatch.setattr(Learning, "compress", lambda *arguments: tried.append(1) or compress(*arguments))
    puts = {b"r%06d" % number: rng.randbytes(500) for number in range(20_000)}
    write(engine, puts)
    assert {key: record[:-4] for key, record in raw(engine).items()} == puts
    assert list(raw(engine, b"mark")) == [b"applied"]
    if not IS_COMPILED:  # compiled code does not call the replaced function
        assert 0 < len(tried) < len(puts) / 10
    write(engine, documents(30_000, 1000))
    assert sum(is_compressed(*pair) for pair in raw(engine).items()) > 900


def test_small_random_values_do_not_hide_large_texts(engine):
    rng, text = Random(1), b"all work and no play " * 1000
    puts = {b"r%06d" % number: rng.randbytes(128) if number % 200 else text for number in range(20_000)}
    write(engine, puts)
    assert sum(is_compressed(*pair) for pair in raw(engine).items()) == 100


def test_many_tables_that_are_written_evenly_get_dictionaries(engine):
    THRESHOLDS.sampled_bytes, THRESHOLDS.training_pause_bytes = 16 << 10, 64 << 10
    for number in range(80):
        write(engine, {b"Dd\0\0\0%c%d" % (table, number): document(number, table) for table in range(20)})
    assert len({entry.family for entry in catalog(engine).entries}) >= 16


@pytest.mark.parametrize("prefix", [b"Ds", b"h", b"t", b"m"])
def test_histories_and_streams_are_compressed_without_a_dictionary(engine, prefix):
    write(engine, {key: value * 2 for key, value in documents(0, 1000, prefix=prefix).items()})
    assert engine.saved_bytes > 400_000
    assert catalog(engine).entries == ()


def test_a_new_kind_of_data_gets_a_new_dictionary(engine):
    digests = []
    for number in range(2):
        write(engine, documents(2000 * number, 2000, number % 2))
        digests.append({entry.digest for entry in catalog(engine).entries})
        key = b"r%06d" % (2000 * number + 1999)
        assert len(raw(engine)[key]) < len(engine.get(key)) / 3
    assert digests[0] < digests[1]


def test_an_old_kind_of_data_gets_its_old_dictionary():
    def best(kind, *old):
        samples = Samples(0)
        for key, value in documents(0, 150, kind).items():
            samples.add(key, value)
        return samples.best_dictionary(old, may_train=True)

    first = best(0, frames.NO_DICTIONARY)
    second = best(1, first)
    assert second is not first
    assert best(0, second, first) is first


def test_no_dictionary_is_added_beyond_the_limit(engine):
    THRESHOLDS.dictionaries = 2
    for kind in range(4):
        write(engine, documents(1000 * kind, 1000, kind))
    assert len(catalog(engine).entries) == 2
    assert engine.get(b"r003999") == document(3999, 3)


def test_a_dictionary_has_nothing_that_belongs_to_few_records(engine):
    rng = Random(2)
    secrets = [rng.randbytes(8).hex().encode() for _ in range(300)]
    for _ in range(5):  # writing a record again does not make its content common
        write(engine, {b"r%d" % number: document(number) + secrets[number // 3] * 3 for number in range(100)})
    write(engine, {b"r%d" % number: document(number) + secrets[number // 3] * 3 for number in range(900)})
    contents = b"".join(raw(engine, b"mark").values())
    assert document(0)[:12] in contents
    assert [secret for secret in secrets if secret[:8] in contents or secret[8:] in contents] == []


def orders(customers, items=1):
    """Return an order for each of these customers, and the addresses of the customers."""
    addresses = [Random(customer).randbytes(8).hex().encode() for customer in customers]
    puts = {
        b"r%06d" % number: b'{"email":"%b@example.com","items":[%b]}'
        % (address, b",".join(document(number * items + item) for item in range(items)))
        for number, address in enumerate(addresses)
    }
    return puts, set(addresses)


@pytest.mark.parametrize(
    ("customers", "items"),
    [
        ([number % 110 for number in range(1500)], 1),
        ([number // 100 for number in range(1500)], 1),
        ([number % 12 for number in range(200)], 9),
    ],
    ids=["ten orders each", "a hundred in a row", "a tenth of few samples"],
)
def test_a_dictionary_has_no_address_of_a_customer_with_many_orders(engine, customers, items):
    THRESHOLDS.sampled_bytes, THRESHOLDS.training_pause_bytes = 512 << 10, 64 << 20
    puts, addresses = orders(customers, items)
    write(engine, puts)
    contents = b"".join(raw(engine, b"mark").values())
    assert document(0)[:12] in contents
    assert [address for address in addresses if address[:8] in contents or address[8:] in contents] == []


def test_a_dictionary_of_format_7_is_read_but_gets_no_further_records(tmp_path):
    released.unpack(7, tmp_path)
    with closing(LmdbEngine(tmp_path / "stopped/n1/state")) as engine:
        old, records = catalog(engine).entries, dict(engine.scan(b"", b""))
        assert old
        write(engine, records)
        assert dict(engine.scan(b"", b"")) == records
        assert {entry.digest for entry in old}.isdisjoint(entry.digest for entry in catalog(engine).entries)
        assert catalog(engine).entries


def test_a_failed_commit_changes_no_count(tmp_path):
    """The map is too small at first, so that commits are repeated."""
    with closing(LmdbEngine(tmp_path, first_map_bytes=128 << 10)) as engine:
        write(engine, documents(0, 5000))
        assert engine._environment.generation > 0
        write(engine, dict.fromkeys(documents(0, 5000)))
        assert (engine.saved_bytes, list(raw(engine, b"mark"))) == (0, [b"applied"])


@pytest.mark.parametrize("overlap", [0, 10])
def test_appended_records_are_compressed_and_counted(engine, overlap):
    write(engine)
    engine.append(list(documents(0, 500).items()))
    engine.append(list(documents(500 - overlap, 500).items()))
    engine.refresh()
    assert dict(engine.scan(b"", b"")) == documents(0, 1000 - overlap)
    assert engine.saved_bytes > 100_000
    write(engine, ranges=[(b"", b"")])
    assert (engine.saved_bytes, list(raw(engine, b"mark"))) == (0, [b"applied"])


def test_a_snapshot_with_many_dictionaries_passes_its_check(engine, tmp_path):
    THRESHOLDS.sampled_bytes = 8 << 10
    for prefix in b"abcdefghijkl":
        write(engine, documents(0, 100, prefix, b"R\0\0\0%c" % prefix))
    assert len(catalog(engine).entries) >= 12
    with closing(engine.copy()) as copy:
        write_copy(copy, tmp_path / "data.mdb", STOP)
    with closing(ArrivingFile(tmp_path)) as arriving:
        arriving.feed(0, (tmp_path / "data.mdb").read_bytes())
        assert check_compact_file(tmp_path / "data.mdb", STOP, Work(Kind.VERIFY), arriving.checked) == Applied()


@pytest.mark.parametrize("copy", [0, 1])
def test_a_damaged_dictionary_is_found_and_costs_no_record(engine, copy):
    write(engine, documents(0, 1000))
    content, file = catalog(engine).entries[0].digest, engine.directory / "data.mdb"
    content, data = raw(engine, b"mark")[b"0" + content], file.read_bytes()
    with file.open("r+b") as opened:
        opened.seek((data.rindex if copy else data.index)(content) + 200)
        opened.write(b"damage")
    for notice in (lambda: check(engine), lambda: engine.count_records(b"", b"a")):
        with pytest.raises(DamagedState, match="dictionary"):
            notice()
    engine.close()
    with pytest.raises(DamagedState, match="dictionary"):
        LmdbEngine(engine.directory)
    with closing(Rescue(engine.directory)) as rescue:
        assert dict(rescue.records()) == documents(0, 1000)


def test_no_page_but_that_of_the_mark_costs_more_records_than_it_holds(engine, tmp_path):
    THRESHOLDS.sampled_bytes = 16 << 10
    for prefix in b"abcdef":
        write(engine, documents(0, 60, prefix, b"R\0\0\0%c" % prefix))
    with closing(engine.copy()) as copy:
        write_copy(copy, tmp_path / "whole", STOP)
    with lmdb.open(str(tmp_path / "whole"), subdir=False, readonly=True, max_dbs=2) as file, file.begin() as reader:
        assert reader.stat(file.open_db(b"mark", reader))["leaf_pages"] > 2
    losses, refusals = [], set()
    for page in range(2, (tmp_path / "whole").stat().st_size // 4096):
        with open(shutil.copy(tmp_path / "whole", tmp_path / "data.mdb"), "r+b") as file:
            file.seek(4096 * page)
            file.write(bytes(4096))
        try:
            with closing(Rescue(tmp_path)) as rescue:
                losses.append(360 - len(list(filter(None, rescue.records()))))
        except Corruption as error:
            refusals.add(str(error))
            losses.append(360)
    assert refusals == {"the header of the state cannot be read"}
    # The list of databases, the two roots, and the leaf of the mark.
    assert sorted(losses)[-5:][0] < 40


def test_the_engine_knows_the_keys_of_the_keyspace():
    assert key_kinds.SEED_KEY == database._SEED_KEY
    assert key_kinds.family_of(keyspace.redis_prefix(7) + bytes(9)) == keyspace.redis_prefix(7)
    assert key_kinds.family_of(keyspace.ELEMENT + bytes(9)) == keyspace.ELEMENT
    assert key_kinds.family_of(keyspace.DYNAMO + b"d\0\0\0\7item") == keyspace.DYNAMO + b"d\0\0\0\7"


def with_decompress(monkeypatch, decompress):
    """Imitate another release of python-zstandard. `decompress` gets the real method, and the arguments."""
    real = zstandard.ZstdDecompressor

    def decompressor(*arguments, **options):
        return SimpleNamespace(decompress=partial(decompress, real(*arguments, **options).decompress))

    monkeypatch.setattr(zstandard, "ZstdDecompressor", decompressor)
    monkeypatch.setattr(frames.NO_DICTIONARY, "_idle", [])


@pytest.mark.skipif(IS_COMPILED, reason="compiled code checks the class of the decompressor")
def test_records_are_read_whatever_the_defaults_of_the_library_are(engine, monkeypatch):
    def strict(real, data, max_output_size=0, read_across_frames=True, allow_extra_data=False):
        return real(data, max_output_size, read_across_frames, allow_extra_data)

    write(engine, {b"key": bytes(1000)})
    assert is_compressed(b"key", raw(engine)[b"key"])
    with_decompress(monkeypatch, strict)
    assert engine.get(b"key") == bytes(1000)


@pytest.mark.skipif(IS_COMPILED, reason="compiled code checks the class of the decompressor")
def test_an_error_of_the_library_is_no_damage(tmp_path, monkeypatch):
    def failing(*_, **__):
        raise zstandard.ZstdError("a fault of this release")

    damage, errors = [], []
    with closing(LmdbEngine(tmp_path, on_damage=damage.append)) as engine:
        engine.on_error = errors.append
        write(engine, {b"key": bytes(1000)})
        with_decompress(monkeypatch, failing)
        fixed = engine.fixed_state()
        with closing(Rescue(tmp_path)) as rescue:  # it must not discard the record
            for read in (engine.scan(b"", b""), map(engine.get, [b"key"]), fixed.everything(), rescue.records()):
                with pytest.raises(KvError, match=r"zstandard .* a fault of this release") as raised:
                    list(read)
                assert not isinstance(raised.value, Corruption)
    assert (damage, len(errors)) == ([], 2)
