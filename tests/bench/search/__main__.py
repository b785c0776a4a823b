"""Search on real nodes: python -m tests.bench.search [PART ...]

indexed    JSON.SET with nine indexed fields, beside no index
uncovered  the CPU time of writes that no index covers
million    tags and ranges among a million hashes, and the first search after a failover and a restart
texts      BM25 among 100,000 texts, beside SQLite's FTS5
pauses     how long the largest documents and queries hold the event loop
vectors    KNN among 100,000 embeddings, beside numpy; GET beside searches
distributions  recall and time of KNN among vectors that are far from the origin or in clusters
hybrid     FT.HYBRID among 100,000 synthetic documents, beside its two searches together
pgvector   the same vectors in PostgreSQL
memory     a million vectors on a node with 1 GB; needs root
"""

import os
import sys

os.environ["OPENBLAS_NUM_THREADS"] = "1"  # as in a node


def main(names):
    from elastickv import is_compiled
    from tests.bench.search import hybrid, million, pauses, texts, vectors, writes

    parts = [writes.indexed, writes.uncovered, million.million, texts.texts, pauses.pauses]
    by_name = {
        part.__name__: part
        for part in [*parts, vectors.vectors, vectors.distributions, hybrid.hybrid, vectors.pgvector, vectors.memory]
    }
    if not by_name.keys() >= set(names):
        sys.exit(__doc__)
    print("compiled" if is_compiled() else "not compiled")
    for name in names or by_name:
        by_name[name]()


if __name__ == "__main__":
    main(sys.argv[1:])
