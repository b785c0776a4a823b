"""The recorded data from 0.4.0 on have the records for which they are kept. No reply of a node could prove that."""

import json
import shutil
from contextlib import closing
from itertools import pairwise

import pytest

from elastickv.clock import SystemClock
from elastickv.formats import FORMATS
from elastickv.kv.hybrid_clock import HybridClock
from elastickv.kv.keyspace import prefix_end, redis_prefix
from elastickv.kv.raw_kv import versions as raw_kv
from elastickv.kv.replication import effects
from elastickv.kv.views.view import View
from elastickv.metadata.archives import ARCHIVES_KEY
from elastickv.raft.types import EntryKind
from elastickv.redis_api.search.rows import layout
from elastickv.redis_api.search.rows.catalog import open_index, read_catalog
from elastickv.redis_api.search.rows.row import LINK
from elastickv.redis_api.values.collections import elements
from elastickv.redis_api.values.json.document import inline_text
from elastickv.redis_api.values.records import RecordType, key_of, parse
from elastickv.redis_api.values.removals import REMOVAL_PREFIX, Removal
from elastickv.storage.backup_file import BackupReader
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.tools.archives.compression import is_block, stored_records
from tests.formats import released
from tests.formats.filters_and_extensions import SEALED
from tests.formats.json_and_search import INDEXES

VERSIONS = [version for version in released.COMMITS if version >= 4]
from_format_5 = pytest.mark.parametrize("version", VERSIONS[1:], indirect=True)
from_format_6 = pytest.mark.parametrize("version", VERSIONS[2:], indirect=True)
from_format_7 = pytest.mark.parametrize("version", VERSIONS[3:], indirect=True)


@pytest.fixture(scope="module", params=VERSIONS)
def version(request):
    return request.param


@pytest.fixture(scope="module")
def files(version, tmp_path_factory):
    directory = tmp_path_factory.mktemp(f"format-{version}")
    released.unpack(version, directory)
    return directory


@pytest.fixture(scope="module")
def view(files):
    with closing(LmdbEngine(files / "stopped/n1/state")) as engine:
        yield View(engine, HybridClock(SystemClock()))


def index_named(view, name):
    (listing,) = [listing for listing in read_catalog(view).listings if listing.name == name.encode()]
    return open_index(view, listing)


def values_below(view, prefix):
    return [value for _, value in view.scan(prefix, prefix_end(prefix))]


def records_beside(view, index_name):
    """Return the records in the database of an index by their keys."""
    prefix = redis_prefix(index_named(view, index_name).listing.generation)
    return {key_of(key, raw): parse(key, raw) for key, raw in view.scan(prefix, prefix_end(prefix))}


def prefix_of_elements(record):
    return elements(record.raw[record.start + 1 : record.start + 9])


def directory_of(view, segment):
    """Return the columns and dictionaries of a segment by their names (`segments.stored`)."""
    chunks = values_below(view, layout.prefix_of(segment.incarnation) + layout.CHUNK)
    return json.loads(b"".join(chunks)[segment.directory_at :])


def sources_of(files, index, segment):
    """Return the segments that this one has replaced, according to the log entries in the archive."""
    key = index.prefix + layout.MANIFEST
    (timeline,) = [path for path in (files / "archive").glob("*/") if path.is_dir() and not path.suffix]
    records = [record for path in sorted(timeline.glob("*.entries")) for record in stored_records(path.read_bytes())]
    entries = [entry for record in records for entry in record.entries if entry.kind is EntryKind.NORMAL]
    manifests = [effects.decode(entry.data).puts.get(key) for entry in entries if key in entry.data]
    history = [{fields[0] for fields in json.loads(manifest)[0]} for manifest in manifests if manifest]
    return next(before - after for before, after in pairwise(history) if segment.incarnation in after)


def test_the_release_has_written_the_data(version, files):
    with (files / "backup").open("rb") as backup:
        header = BackupReader(backup, "backup").header
    assert (header.release, header.format_version) == (FORMATS[version].release, version)


def test_documents_are_inline_and_in_parts(view):
    records = records_beside(view, "documents")
    documents = {key: record for key, record in records.items() if record.type is RecordType.JSON}
    in_parts = {key for key, record in documents.items() if inline_text(record) is None}
    assert in_parts == {b"json:large", b"json:copy 3", b"documents:7"}
    assert {b"json:object", b"json:scalar", b"documents:1"} <= set(documents)
    assert documents[b"json:large"].raw.count(b'":\x01') == 3, "an array, an object and a text"


@pytest.mark.parametrize("name", INDEXES)
def test_unsealed_rows_add_replace_and_delete_documents(name, view):
    rows = values_below(view, index_named(view, name).prefix + layout.ROW)
    has_body_and_replaces = {(len(row) > LINK.size, LINK.unpack_from(row)[1] > 0) for row in rows}
    assert has_body_and_replaces == {(True, False), (True, True), (False, True)}


@pytest.mark.parametrize("name", INDEXES)
def test_a_merged_segment_has_deleted_documents_and_all_types_of_fields(name, version, files, view):
    index = index_named(view, name)
    merged, sealed = layout.read_manifest(view, index.prefix).segments
    assert (len(sources_of(files, index, merged)), len(sources_of(files, index, sealed))) == (2, 0)
    assert 0 < merged.deleted < merged.size
    assert merged.size_bytes > merged.chunk_bytes

    *fields, added = index.definition.fields
    assert {field.type for field in fields} == {b"TEXT", b"TAG", b"NUMERIC", b"GEO", b"VECTOR"}
    assert len({field.number_type for field in fields if field.number_type}) == 6
    parts = set(directory_of(view, merged))
    for field in fields:
        assert f"{'terms' if field.type in (b'TEXT', b'TAG') else 'values'}{field.number}" in parts, field.name
    expected = {"lengths", "stems", "order", "present", "codes", "signs" if version == 4 else "centres"}
    assert {part.rstrip("0123456789") for part in parts} >= expected
    later_parts = set(directory_of(view, sealed))
    assert f"terms{added.number}" in later_parts - parts, "FT.ALTER came after the merge"
    assert ("expires" in later_parts - parts) == (version < 6), "EXPIRE came after the merge"


@pytest.mark.parametrize("version", [4], indirect=True)
def test_a_merged_segment_lacks_the_lengths_of_documents_from_before_the_first_text_field(files, view):
    index = index_named(view, "altered")
    (merged,) = layout.read_manifest(view, index.prefix).segments
    (*_, shape), _ = directory_of(view, merged)["lengths"]
    assert (len(sources_of(files, index, merged)), merged.size, shape) == (2, 512, [256])


def test_the_bucket_has_merged_objects_and_objects_that_stay_where_they_are(files):
    assert {"=" in path.name for path in files.glob("bucket/clusters/*/*/merged/*")} == {True, False}


@from_format_5
def test_a_bloom_filter_lacks_its_empty_pages(view):
    record = records_beside(view, "places")[b"bloom:sparse"]
    pages = values_below(view, prefix_of_elements(record))
    assert record.type is RecordType.BLOOM
    assert 400 < len(pages) <= 450, "of more than 5,000"


@from_format_5
def test_the_tree_of_suggestions_has_three_levels(view):
    record = records_beside(view, "places")[b"suggestions:large"]
    nodes = map(json.loads, values_below(view, prefix_of_elements(record) + b"n"))
    assert record.type is RecordType.SUGGESTIONS
    assert sum(not is_leaf for is_leaf, *_ in nodes) > 1


@from_format_5
def test_shapes_and_vectors_with_centres_are_in_a_segment_of_version_1_and_in_rows(view):
    index = index_named(view, "places")
    (segment,) = layout.read_manifest(view, index.prefix).segments
    assert (segment.version, segment.size) == (1, SEALED)
    numbers = {field.name: field.number for field in index.definition.fields}
    expected = {f"values{numbers[b'plan']}", f"values{numbers[b'area']}", f"centres{numbers[b'position']}"}
    assert set(directory_of(view, segment)) >= expected
    assert values_below(view, index.prefix + layout.ROW)


@from_format_5
def test_a_segment_of_version_1_has_signs_and_several_centres(view):
    (segment,) = layout.read_manifest(view, index_named(view, "embeddings").prefix).segments
    parts = {name.rstrip("0123456789"): part for name, part in directory_of(view, segment).items()}
    *_, (centres, _) = parts["centres"]
    assert "signs" in parts
    assert centres > 1


@from_format_5
def test_large_documents_have_their_deadlines_beside_their_rows(view):
    assert len(values_below(view, index_named(view, "manuals").prefix + layout.DEADLINE)) == 2


@from_format_5
def test_the_reports_of_archives_have_the_field_for_object_lock(view):
    assert {"unprotected" in report for report in json.loads(view.get(ARCHIVES_KEY)).values()} == {True}


@from_format_6
def test_small_documents_and_fields_have_their_deadlines_beside_their_rows(view):
    assert len(values_below(view, index_named(view, "notes").prefix + layout.DEADLINE)) == 2 + 3, "keys, and fields"


@from_format_6
def test_tombstones_are_apart_from_the_current_records(view):
    assert [view.get(key) is not None for key in raw_kv.record_keys(b"job 1")] == [False, True]


@from_format_7
def test_each_type_has_a_removal_that_waits_for_the_purge(view):
    removals = [Removal(*pair) for pair in view.scan(REMOVAL_PREFIX, prefix_end(REMOVAL_PREFIX))]
    assert {removal.type for removal in removals} == {RecordType.ZSET, RecordType.LIST, RecordType.STREAM}


@from_format_7
def test_the_state_has_deleted_ranges_and_records_that_need_a_dictionary(files, tmp_path):
    with closing(LmdbEngine(shutil.copytree(files / "stopped/n2/state", tmp_path / "state"))) as engine:
        assert engine.deleted.count
        assert any(entry.records for entry in engine._mark(engine._records.transaction).catalog.entries)


@from_format_7
def test_the_entries_in_the_archive_are_compressed(files):
    assert any(is_block(path.read_bytes()) for path in files.glob("archive/*/*.entries"))
