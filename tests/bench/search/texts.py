"""BM25 on one node, beside SQLite's FTS5 in the measuring process. A text consists of five definitions."""

import re
import sqlite3
import time
from random import Random

from elastickv.redis_api.search.schema.definition import STOP_WORDS
from tests.bench.search.corpus import DOCUMENTS, QUERIES, glosses
from tests.bench.search.measuring import compare, running, stopwatch

OF_FTS5 = "SELECT rowid, body FROM texts WHERE texts MATCH ? ORDER BY rank LIMIT 10"


def three_words(rng, text):
    """Of one text, so that frequent words are in many queries, and each query has a result."""
    words = {word for word in re.findall(r"[a-z]{2,}", text.lower()) if word.encode() not in STOP_WORDS}
    return rng.sample(sorted(words), 3)


def texts():
    rng = Random(1)
    bodies = [" ".join(rng.choices(glosses(), k=5)) for _ in range(DOCUMENTS)]
    sqlite = sqlite3.connect(":memory:")
    sqlite.execute("CREATE VIRTUAL TABLE texts USING fts5(body, tokenize=porter)")
    sqlite.executemany("INSERT INTO texts VALUES (?)", zip(bodies))
    sqlite.execute("INSERT INTO texts(texts) VALUES ('optimize')")
    with running(1) as (_, client):
        client.ask("FT.CREATE", "texts", "SCHEMA", "body", "TEXT")
        began = time.perf_counter()
        client.write_all(("HSET", f"text:{number}", "body", body) for number, body in enumerate(bodies))
        seconds, info = client.wait_for_upkeep("texts") - began, client.info("texts")
        size = float(info["total_index_memory_sz_mb"]) * 2**20 / sum(map(len, bodies))
        print(
            f"texts: {DOCUMENTS / seconds:,.0f} per second, {info['segments']} segments of {size:.1f} times their size"
        )
        queries = [three_words(rng, rng.choice(bodies)) for _ in range(2 * QUERIES)]
        for name, ours, theirs in (("any", " | ", " OR "), ("all", " ", " AND ")):
            times = [
                (
                    client.timed("FT.SEARCH", "texts", ours.join(words), "DIALECT", 2)[0],
                    stopwatch(lambda match: sqlite.execute(OF_FTS5, [match]).fetchall(), theirs.join(words))[0],
                )
                for words in queries
            ]
            own, other = zip(*times[QUERIES:], strict=True)
            compare(f"the best ten texts with {name} of three words", own, "FTS5", other)
