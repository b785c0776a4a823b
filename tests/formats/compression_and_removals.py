"""The records in `contents` that format 7 has introduced. `run` sends commands to DATABASE."""

import hashlib
import json
from random import Random

DATABASE = 12
SESSIONS = 1500
"""Their size is enough to train a dictionary."""
REMOVED = 300
"""So many records are left to the purge."""
UNFINISHED_REMOVALS = """
from elastickv.redis_api.values.clearing import Clearing
from elastickv.runtime.disk.erasing import Eraser
from elastickv.thresholds import THRESHOLDS
Clearing._purge_removal = Eraser.tick = lambda *_: 0
THRESHOLDS.erased_records, THRESHOLDS.deleted_singly, THRESHOLDS.trimmed_singly = 1, 100, 100
"""
"""Runs before a release from format 7 on, so that its data have removals that have only begun."""


def _sessions(step):
    rng = Random(step)
    for number in range(SESSIONS if step == 1 else 100):
        items = [{"article": rng.randrange(100), "amount": rng.randrange(9), "currency": "EUR"} for _ in range(8)]
        yield from (f"session:{step}:{number}", json.dumps({"user": number, "cart": items}))


def write(run, step):
    run("MSET", *_sessions(step))
    numbers = range(REMOVED + 10)
    if step == 1:
        run("ZADD", "window", *(word for number in numbers for word in (number, number)))
        run("RPUSH", "queue", *(f"{number:01000}" for number in range(10 * REMOVED)))
        for name in ("jobs", "log"):
            script = "for n = 1, ARGV[1] do redis.call('XADD', KEYS[1], n .. '-0', 'n', n) end"
            run("EVAL", script, 1, name, 5 * REMOVED if name == "log" else len(numbers))
        run("XGROUP", "CREATE", "jobs", "group", 0)
        run("XREADGROUP", "GROUP", "group", "gone", "COUNT", REMOVED, "STREAMS", "jobs", ">")
        run("XREADGROUP", "GROUP", "group", "stays", "STREAMS", "jobs", ">")
    elif step == 2:
        run("ZREMRANGEBYSCORE", "window", 5, REMOVED + 4)
        run("ZADD", "window", 100, "within the removed range")
        run("LTRIM", "queue", -10, -1)
        run("XGROUP", "DELCONSUMER", "jobs", "group", "gone")
        run("XTRIM", "log", "MAXLEN", 3)


def read(run):
    """Return the answers by the names of their requests."""
    sessions = run("MGET", *sorted(run("KEYS", "session:*")))
    return {
        "sessions": (len(sessions), hashlib.sha256(b"".join(sessions)).hexdigest()),
        "window": (run("ZCARD", "window"), run("ZRANGE", "window", 0, 19), run("ZSCORE", "window", 50)),
        "queue": (run("LLEN", "queue"), int(run("LINDEX", "queue", 0))),
        "jobs": run("XPENDING", "jobs", "group"),
        "log": (run("XLEN", "log"), run("XRANGE", "log", "-", "+", "COUNT", 3)),
    }


def check_further_work(run):
    """The purge has resumed at the start of the nodes, and may have ended."""
    assert (run("ZADD", "window", 50, 50), run("ZRANK", "window", 50)) == (1, 5)
    assert (run("LPUSH", "queue", "new"), run("LINDEX", "queue", 0)) == (11, b"new")
    assert len(run("XAUTOCLAIM", "jobs", "group", "new", 0, 0, "JUSTID")[1]) == 10
