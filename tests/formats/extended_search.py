"""All that search stores from format 5 on, and queries that read each part of it."""

from tests.formats.search_index import seal
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.thresholds import thresholds

DEFINITION = (
    "PREFIX 1 d: FILTER @rank>0 SCORE_FIELD rank LANGUAGE_FIELD language TEMPORARY 600 "
    "SCHEMA text TEXT name TEXT PHONETIC dm:en plan GEOSHAPE FLAT area GEOSHAPE"
)
FIELDS = ("rank", "language", "text", "name", "plan", "area")
DOCUMENTS = (
    # The polygon on the sphere is too small for curved edges, which CPUs might round differently.
    (0.5, "english", "running sofa", "Philip", "POLYGON((0 0, 400 0, 0 400, 0 0))", "POINT(13.4 52.5)"),
    (0.25, "german", "Häuser", "Xavier", "POINT(1 2)", "POLYGON((2 48, 2.05 48, 2 48.05, 2 48))"),
    (0.75, "chinese", "我们学习数学", "Li", "POINT(300 300)", "POINT(116.4 39.9)"),
)
QUERIES = (
    ("*", "SCORER", "DOCSCORE", "WITHSCORES"),
    ("run",),
    ("haus", "LANGUAGE", "german"),
    ("数学",),
    ("@name:filip",),
    ("couch",),
    ("@plan:[CONTAINS $shape]", "PARAMS", 2, "shape", "POINT(200 100)"),
    ("@area:[INTERSECTS $shape]", "PARAMS", 2, "shape", "POINT(2.01 48.01)"),
)
READS = (
    *(("FT.SEARCH", "index", *query, "NOCONTENT") for query in QUERIES),
    ("FT.SYNDUMP", "index"),
    ("FT.DICTDUMP", "brands"),
    ("FT.SPELLCHECK", "index", "addidas", "TERMS", "INCLUDE", "brands"),
    ("FT._LIST",),
    ("CONFIG", "GET", "search-default-dialect"),
    ("CONFIG", "GET", "search-timeout"),
)


def _write_documents(redis, prefix):
    for number, values in enumerate(DOCUMENTS):
        redis.run("HSET", f"{prefix}{number}", *(word for pair in zip(FIELDS, values, strict=True) for word in pair))


@thresholds(block_rows=len(DOCUMENTS))
def with_extended_index(version):
    """Return the client of a store that has each document in a segment and as a row, and an expired index."""
    redis = DirectClient.alone()
    redis.store.view.format_version = version
    redis.run(*TURN_ON_MODULES)
    redis.run("FT.CREATE", "index", *DEFINITION.split())
    _write_documents(redis, "d:sealed")
    seal(redis)
    _write_documents(redis, "d:row")
    redis.run("HSET", "d:filtered", "rank", 0, "text", "running")
    redis.run("FT.SYNUPDATE", "index", "seats", "Sofa", "couch")
    redis.run("FT.SYNUPDATE", "index", "beds", "couch", "day bed")
    redis.run("FT.SYNUPDATE", "index", "units", "\N{MICRO SIGN}m", "micron")

    redis.run("FT.CREATE", "expired", "PREFIX", 1, "e:", "TEMPORARY", 1, "SCHEMA", "text", "TEXT")
    redis.run("HSET", "e:1", "text", "not deleted yet")
    listing = redis.state.indexes.all[-1].listing
    redis.state.indexes.replace(listing, listing._replace(name=b""))

    redis.run("FT.DICTADD", "brands", "adidas", "Zoë")
    redis.run("CONFIG", "SET", "search-default-dialect", 2, "search-timeout", 3_600_000)
    redis.run("CONFIG", "SET", "search-erase-delay", 3600)
    return redis
