"""FT.INFO, FT._LIST and FT.ALIASLIST."""

from __future__ import annotations

from typing import Final

from elastickv.redis_api.codecs.replies import Members
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.search.aggregation.cursors import MAX_CURSORS
from elastickv.redis_api.search.commands.access import find_index, read_command, wants_maps
from elastickv.redis_api.search.rows.backfill import backfilled_share
from elastickv.redis_api.search.rows.catalog import read_catalog
from elastickv.redis_api.search.rows.layout import SEGMENT_VERSION, read_head, read_manifest
from elastickv.redis_api.search.rows.writing import last_failure
from elastickv.redis_api.search.schema.definition import HNSW, STOP_WORDS, TAG, TEXT, VECTOR, Definition, Field
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import Reply

_FLAGS: Final = (
    b"CASESENSITIVE",
    b"SORTABLE",
    b"UNF",
    b"NOSTEM",
    b"NOINDEX",
    b"WITHSUFFIXTRIE",
    b"INDEXEMPTY",
    b"INDEXMISSING",
)
"""In the order of Redis."""
_SIZES: Final = (
    b"inverted_sz_mb vector_index_sz_mb total_inverted_index_blocks offset_vectors_sz_mb doc_table_size_mb "
    b"sortable_values_size_mb key_table_size_mb tag_overhead_sz_mb text_overhead_sz_mb total_index_memory_sz_mb "
    b"geoshapes_sz_mb records_per_doc_avg bytes_per_record_avg offsets_per_term_avg offset_bits_per_record_avg"
).split()
_GC_STATISTICS: Final = (
    b"bytes_collected total_ms_run total_cycles average_cycle_time_ms last_run_time_ms gc_numeric_trees_missed "
    b"gc_blocks_denied"
).split()
"""These describe the data structures of Redis, and are 0 here."""


@manual("""
    FT._LIST
    Returns the names of the search indexes in the selected database.
    since: 8.0.0, complexity: O(N) for N indexes
    example: FT._LIST
    large: none
""")
@read_command("ft._list", arity=1)
def ft_list(call: Call) -> Reply:
    return Members(
        [listing.name for listing in read_catalog(call.view).of_generation(call.db.generation) if listing.name]
    )


@manual("""
    FT.ALIASLIST index:string
    Returns the aliases of a search index.
    since: 8.0.0, complexity: O(N) for N aliases
    example: FT.ALIASLIST index
    large: none
""")
@read_command("ft.aliaslist", arity=2)
def ft_aliaslist(call: Call) -> Reply:
    return Members(find_index(call, call.argv[1]).listing.aliases)


@manual("""
    FT.INFO index:string
    Returns the definition of a search index, its size, and how far it is filled.
    since: 8.0.0, complexity: O(N) for N fields and segments
    example: FT.INFO index
    large: FT.INFO index
""")
@read_command("ft.info", arity=2)
def ft_info(call: Call) -> Reply:
    index = find_index(call, call.argv[1])
    definition, head = index.definition, read_head(call.view, index.prefix)
    manifest = read_manifest(call.view, index.prefix)
    reason, key = last_failure(call.view, index) or (b"N/A", b"N/A")
    size_bytes = manifest.size_bytes(head)
    errors = {b"indexing failures": head.failures, b"last indexing error": reason, b"last indexing error key": key}
    cursors = call.state.cursors
    # Some clients read this reply by position, so it has the fields of Redis in their order, and then our own.
    info: dict[bytes, object] = {
        b"index_name": index.listing.name,
        b"index_options": sorted(definition.options - {b"SKIPINITIALSCAN"}),
        b"index_definition": _shown_definition(definition),
        b"attributes": [_shown_field(field, wants_maps(call)) for field in definition.by_name.values()],
        b"num_docs": head.documents,
        b"max_doc_id": head.next_number - 1,
        b"num_terms": 0,
        b"num_records": 0,
        **dict.fromkeys(_SIZES, 0.0),
        b"total_inverted_index_blocks": 0,
        b"total_index_memory_sz_mb": size_bytes / (1 << 20),
        b"hash_indexing_failures": head.failures,
        b"total_indexing_time": 0.0,
        b"indexing": int(manifest.backfill_from is not None),
        b"percent_indexed": backfilled_share(manifest),
        b"number_of_uses": 0,
        b"cleaning": 0,
        b"gc_stats": dict.fromkeys(_GC_STATISTICS, 0.0),
        b"cursor_stats": {
            b"global_idle": len(cursors),
            b"global_total": len(cursors),
            b"index_capacity": MAX_CURSORS,
            b"index_total": cursors.count_of_index(call.db.number, index.listing.name),
        },
    }
    if definition.stop_words != STOP_WORDS:
        info[b"stopwords_list"] = sorted(definition.stop_words)
    statistics = [_field_statistics(field) for field in definition.by_name.values()]
    info |= {
        b"dialect_stats": {b"dialect_%d" % dialect: 0 for dialect in range(1, 5)},
        b"Index Errors": errors,
        b"field statistics": statistics if wants_maps(call) else list(map(_flat, statistics)),
        b"aliases": list(index.listing.aliases),
        b"segments": len(manifest.segments),
        b"incomplete_segments": len(manifest.building),
        b"outdated_segments": sum(entry.version < SEGMENT_VERSION for entry in manifest.segments),
        b"unsealed_rows": manifest.unsealed_rows(head),
    }
    if manifest.oversized:
        info[b"oversized_documents"] = manifest.oversized
    if definition.max_idle_seconds:
        info[b"temporary_seconds"] = definition.max_idle_seconds
    if phonetic := {field.name: field.phonetic for field in definition.fields if field.phonetic}:
        info[b"phonetic"] = phonetic
    return info if wants_maps(call) else _flat(info)


def _field_statistics(field: Field) -> dict[bytes, object]:
    """Failures are counted only for the whole index."""
    errors = {b"indexing failures": 0, b"last indexing error": b"N/A", b"last indexing error key": b"N/A"}
    return {b"identifier": field.identifier, b"attribute": field.name, b"Index Errors": errors}


def _flat(pairs: dict[bytes, object]) -> list[object]:
    """Flatten a map and its nested maps into the arrays of RESP2."""
    return [
        item for name, value in pairs.items() for item in (name, _flat(value) if isinstance(value, dict) else value)
    ]


def _shown_definition(definition: Definition) -> dict[bytes, object]:
    shown: dict[bytes, object] = {
        b"key_type": b"JSON" if definition.on_json else b"HASH",
        b"prefixes": list(definition.prefixes),
    }
    if definition.filter:
        shown[b"filter"] = definition.filter
    if definition.language != b"english":
        shown[b"default_language"] = definition.language
    if definition.language_field is not None:
        shown[b"language_field"] = definition.language_field.identifier
    shown[b"default_score"] = definition.score
    if definition.score_field is not None:
        shown[b"score_field"] = definition.score_field.identifier
    return shown


def _shown_field(field: Field, as_map: bool) -> object:
    shown: dict[bytes, object] = {b"identifier": field.identifier, b"attribute": field.name, b"type": field.type}
    if field.type == TEXT:
        shown[b"WEIGHT"] = field.weight
    elif field.type == TAG:
        shown[b"SEPARATOR"] = field.separator
    elif field.coordinate_system:
        shown[b"coord_system"] = field.coordinate_system
    elif field.type == VECTOR:
        shown |= {b"algorithm": field.algorithm, b"data_type": field.number_type}
        shown |= {b"dim": field.dimensions, b"distance_metric": field.metric}
        if field.algorithm == HNSW:
            shown[b"M"] = field.tuning.get(b"M", 16)
            shown[b"ef_construction"] = field.tuning.get(b"EF_CONSTRUCTION", 200)
            if b"EF_RUNTIME" in field.tuning:
                shown[b"ef_runtime"] = field.tuning[b"EF_RUNTIME"]
    flags = [flag for flag in _FLAGS if flag in field.flags]
    return shown | {b"flags": flags} if as_map else _flat(shown) + flags
