"""The known losses: how many times the instructions of the best release a row needs. Lower a figure when you gain.

Raise one only for a reason that is worth it, and add the reason here:

- From format 3 on, the first read of a flushed record tests its checksum. A miss and a new key test both neighbours.
- Each command counts its steps and can be interrupted, so that no request stops the event loop, and each reply counts
  against the memory of clients. Without compiled modules, these calls cost much more.
- Releases before 0.2.0 cached the replies of HGETALL, which decision 0041 rejects.
"""

ACCEPTED = {
    "uncompiled": {
        "GET": {"in memory": 1.46, "flushed": 1.69, "read again": 1.39},
        "GET -P 16": {"in memory": 1.27, "flushed": 1.58},
        "miss -P 16": {"in memory": 1.47, "flushed": 2.15},
        "SET": {"in memory": 1.66, "flushed": 1.75},
        "SET -P 16": {"in memory": 1.24, "flushed": 1.5},
        "SET EX -P 16": {"in memory": 1.41, "flushed": 1.47},
        "INCR -P 16": {"in memory": 1.44, "flushed": 1.55},
        "HGETALL -P 16": {"in memory": 1.48, "read again": 3.22},
        "HSET -P 16": {"in memory": 1.16},
        "LPUSH -P 16": {"in memory": 1.68, "flushed": 1.82},
        "ZINCRBY -P 16": {"in memory": 1.13, "flushed": 1.11},
        "script with cjson": {"in memory": 1.14},
        "GetItem": {"in memory": 1.29, "flushed": 1.28, "read again": 1.27},
        "PutItem": {"in memory": 1.31, "flushed": 1.62},
        "flush": {"new keys": 3.0},
    },
    "compiled": {
        "GET": {"flushed": 1.2},
        "GET -P 16": {"flushed": 1.28},
        "miss -P 16": {"in memory": 1.12, "flushed": 1.94},
        "SET": {"flushed": 1.19},
        "SET -P 16": {"flushed": 1.2},
        "SET EX -P 16": {"in memory": 1.23},
        "INCR -P 16": {"flushed": 1.21},
        "HGETALL -P 16": {"in memory": 1.28, "read again": 2.64},
        "LPUSH -P 16": {"in memory": 1.26, "flushed": 1.51},
        "ZINCRBY -P 16": {"in memory": 1.17},
        "PutItem": {"flushed": 1.94},
        "flush": {"new keys": 2.05},
    },
}
