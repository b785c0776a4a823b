"""Thresholds with which a few documents take the paths of many."""

_CHOICES = {
    "block_rows": (1, 2, 3, 3, 5, 5, 5, 8, 8, 13),
    "block_row_bytes": (400, 2000, None, None),
    "large_row_bytes": (1, 1, 100, None),
    "open_block_ns": (1_000_000, None, None, None),
    "deleted_data_ns": (10_000_000, None, None, None),
    "remembered_deadlines": (1, 2, None),
    "recent_rows": (1, 2, 4, None),
    "unsealed_blocks": (1, 2, 4, None),
    "unmerged_segments": (1, 2, None),
    "merged_segments": (2, 2, 3, 4),
    "segment_documents": (8, 16, None, None),
    "segment_bytes": (16 << 10, None),
    "merged_page_bytes": (1024, None, None),
    "segment_chunk_bytes": (64, 300, 1000, 1000, None, None, None, None),
    "page_terms": (1, 3, 8, 8, None, None),
    "page_postings": (1, 8, 8, None, None, None),
    "text_piece_bytes": (1, 16, None, None),
    "vector_piece_numbers": (1, 16, None),
    "code_page_bytes": (1, 32, None),
    "centre_rows": (1, 4, 4, None),
    "cluster_vectors": (1, 1, 2, None),
    "signed_vectors": (1, 1, 4, None),
    "candidates_per_result": (1, 1, 2, None),
    "filled_documents": (1, 1, 2, 4, None),
    "search_jobs": (1, None),
    "search_cache_bytes": (0, 100, 4000, None, None),
    "cached_definitions": (1, None),
    "copied_keys": (1, 3, None),
    "listed_matches": (1, 3, None),
    "bisected_match_share": (1, 2, None),
    "bisected_score_share": (1, None),
    "compared_sign_words": (1, 4, None),
    "upkeep_retry_ns": (10_000_000, None),
    "upkeep_fault_retry_ns": (100_000_000, None),
    "job_poll_ns": (2_000_000, None),
    "filling_step_ns": (0, 20_000, None),
    "filling_rest_factor": (0, None, None),
    "filling_hurry_ns": (0, 0, 0, None),
    "removed_rows": (1, 8, None),
}
"""None is the default."""
NAMES = frozenset(_CHOICES)


def small_thresholds(rng):
    return {name: value for name, choices in _CHOICES.items() if (value := rng.choice(choices)) is not None}
