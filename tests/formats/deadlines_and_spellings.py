"""The records of search in `contents` that format 6 has introduced. `run` sends commands to DATABASE."""

from tests.formats.json_and_search import YEAR_2100, index_info
from tests.kit.eventually import wait_until

DATABASE = 11
LONG_SHAPE = f"POLYGON((0 0, {''.join(f'{n}.{0:036} 0, ' for n in range(1, 4000))}0 10, 0 0))"
"""It has more than 128 KB."""


def write(run, step):
    if step == 1:
        run(
            "FT.CREATE",
            "notes",
            "PREFIX",
            1,
            "note:",
            "SCHEMA",
            "text",
            "TEXT",
            "tag",
            "TAG",
            "plan",
            "GEOSHAPE",
            "FLAT",
        )
        run("FT.SYNUPDATE", "notes", "units", "\N{MICRO SIGN}m", "micron")
        run("HSET", "note:shape", "plan", LONG_SHAPE)
    run("HSET", f"note:{step}", "text", "one micron", "tag", "lasting")
    run("EXPIREAT", "note:1", YEAR_2100 + step)
    run("HEXPIREAT", f"note:{step}", YEAR_2100 - step, "FIELDS", 1, "tag")
    run("CONFIG", "SET", "search-erase-delay", 60 + step)


def write_what_expires(run, deadline):
    run("HSET", "note:expiring", "tag", "expiring")
    run("EXPIREAT", "note:expiring", deadline)
    run("HSET", "note:2", "tag", "expiring")
    run("HEXPIREAT", "note:2", deadline, "FIELDS", 1, "tag")


def _keys(run, *query):
    return sorted(run("FT.SEARCH", "notes", *query, "NOCONTENT", "DIALECT", 3)[1:])


def read(run):
    """Return the answers by the names of their requests."""
    return {
        "search-erase-delay": run("CONFIG", "GET", "search-erase-delay"),
        "notes: synonyms": sorted(run("FT.SYNDUMP", "notes")[::2]),
        "notes: synonym": _keys(run, "\N{MICRO SIGN}m"),
        "notes: tags": _keys(run, "@tag:{lasting}"),
        "notes: shape": _keys(run, "@plan:[CONTAINS $shape]", "PARAMS", 2, "shape", "POINT(1 1)"),
    }


def check_further_work(run):
    assert _keys(run, "@tag:{expiring}") == []
    wait_until(lambda: index_info(run, "notes")["num_docs"] == 4, "the removal of the expired note")
    assert _keys(run, "micron") == [b"note:1", b"note:2", b"note:3"]
