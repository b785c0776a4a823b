"""The data sets. Packages and texts are real, and the rest is synthetic around them."""

from __future__ import annotations

import gzip
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from random import Random

import orjson

Command = tuple[str | bytes | int, ...]
PUT_ITEM = "PutItem"
"""Instead of a command of Redis. Kvrocks gets a SET of the item as plain JSON."""


@cache
def packages() -> list[dict[str, str]]:
    text = subprocess.run(["apt-cache", "dumpavail"], capture_output=True, text=True, check=True).stdout
    fields = (
        [line.split(": ", 1) for line in one.splitlines() if ": " in line and line[0] != " "]
        for one in text.split("\n\n")
    )
    found = [dict(one) for one in fields if one]
    assert len(found) > 10_000, "run apt-get update"
    Random(1).shuffle(found)
    return found


@cache
def documents() -> list[bytes]:
    return list(map(orjson.dumps, packages()))


def document(number: int, least_bytes: int = 0) -> bytes:
    """Return a package, or a list of packages that has about this size."""
    rng, parts = Random(number), []
    while sum(map(len, parts)) + 400 < least_bytes:
        parts.append(rng.choice(documents()))
    return b"[%b]" % b",".join(parts) if parts else documents()[number % len(documents())]


@cache
def _manual_pages() -> list[Path]:
    pages = sorted(page for page in Path("/usr/share/man").glob("man*/*.gz") if not page.is_symlink())
    assert len(pages) > 500, "this machine has too few manual pages"
    Random(2).shuffle(pages)
    return pages


def _text(number: int) -> Command:
    return (
        "SET",
        f"text:{number}",
        gzip.decompress(_manual_pages()[number % len(_manual_pages())].read_bytes())[:50_000],
    )


def _session(number: int) -> Command:
    rng = Random(number)
    session = {
        "user_id": rng.randrange(10**7),
        "user": packages()[number % len(packages())].get("Maintainer", ""),
        "csrf_token": rng.randbytes(24).hex(),
        "address": ".".join(str(rng.randrange(256)) for _ in range(4)),
        "agent": "Mozilla/5.0 (X11; Linux x86_64; rv:{0}.0) Gecko/20100101 Firefox/{0}.0".format(
            rng.randrange(110, 140)
        ),
        "created": 1_800_000_000 + rng.randrange(10**6),
        "cart": [rng.choice(packages())["Package"] for _ in range(rng.randrange(8))],
    }
    return "SET", f"session:{rng.randbytes(16).hex()}", orjson.dumps(session), "EX", 86_400 + rng.randrange(86_400)


def _job(number: int) -> Command:
    options = b'{"attempts":3,"backoff":{"type":"exponential","delay":1000}}'
    fields = ("name", "build", "data", document(number, 2600), "opts", options, "timestamp", 1_800_000_000_000 + number)
    return "HSET", f"bull:builds:{number}", *fields


def _item(number: int) -> Command:
    names = ("Package", "Version", "Maintainer", "Section", "Description", "Filename", "Homepage", "Size", "SHA256")
    package = packages()[number % len(packages())]
    return PUT_ITEM, Random(number).randbytes(12).hex(), orjson.dumps({name: package.get(name, "") for name in names})


def _entry(number: int) -> Command:
    package = packages()[number % len(packages())]
    return "XADD", "events", "*", "package", package["Package"], "version", package["Version"], "user", number * 7919


@dataclass(frozen=True, slots=True)
class DataSet:
    name: str
    records: int
    command: Callable[[int], Command]
    """Writes the record with this number."""

    def removal(self, number: int) -> Command:
        match self.command(number):
            case ("ZADD", key, _, member):
                return "ZREM", key, member
            case ("XADD", key, *_):
                return "XTRIM", key, "MAXLEN", self.records
            case ("PutItem", key, _):
                return "DeleteItem", key
            case (_, key, *_):
                return "DEL", key
        raise AssertionError

    def size_bytes(self, number: int) -> int:
        """Return the size of the key and the value, or of the element of a large collection."""
        name, *words = self.command(number)
        words = {"ZADD": [bytes(8), words[-1]], "XADD": words[2:], "SET": words[:2]}.get(name, words)
        return sum(len(word if isinstance(word, bytes) else str(word).encode()) for word in words)


SETS = (
    DataSet("JSON documents", 25_000, lambda number: ("SET", f"package:{number}", document(number))),
    DataSet("Jobs as hashes", 8000, _job),
    DataSet("Texts", 3000, _text),
    DataSet("Sessions with a TTL", 30_000, _session),
    DataSet("DynamoDB items", 20_000, _item),
    DataSet("Random values", 3000, lambda n: ("SET", f"random:{n}", Random(n).randbytes(1000 + n * 7919 % 7000))),
    DataSet("Small random values", 12_000, lambda n: ("SET", f"r:{n}", Random(n).randbytes(100 + n * 7919 % 1900))),
    DataSet("Counters", 60_000, lambda number: ("SET", f"views:article:{number * 7919}:total", number % 5000)),
    DataSet("Entries of a stream", 40_000, _entry),
    DataSet(
        "Members of a sorted set", 40_000, lambda n: ("ZADD", "ranking", Random(n).randrange(10**6), f"user:{n * 7919}")
    ),
)
