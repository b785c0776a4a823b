"""The marks that cases are known to miss, always or in some runs. docs/performance.md lists them, too."""

import re

from elastickv import is_compiled
from tests.bench.growth.cases import Case, Growth

_RANDOM_BEHIND_DELETIONS = r".* \.\.\. => (RANDOMKEY|SRANDMEMBER set)"
_WIDE_ITEMS = r".*, items of n attributes"

ACCEPTED = {
    "cpu-growth": (_RANDOM_BEHIND_DELETIONS, _WIDE_ITEMS, r"LRANGE huge .* 100 times 1 MB"),
    "reference": (
        _RANDOM_BEHIND_DELETIONS,
        r"COPY string new|BITOP NOT new string",
        r"(KEYS \*a.*|SCAN .* MATCH none|MEMORY USAGE (set|hash) SAMPLES 0|SINTERCARD 2 set other-set)",
        r"EVAL with struct",
        # Users are one record, which is synced and audited. Valkey does neither.
        r".*ACL (SETUSER|DELUSER) [^=]*",
        r"PFCOUNT hll other-hll hll .*",
        # The first two write to the log, INFO looks at each client, and Valkey sends its invalidations later.
        r"many: .* => (EVAL return\(-.*|XREADGROUP .*|INFO clients|CONFIG SET tracking-table-max-keys 1)",
        r"many: (.* => )?([SZ](INTER|UNION|DIFF)\w*|[LZ]MPOP|PFCOUNT|PFMERGE|BITOP|GEOSEARCHSTORE) .*",
        r"many: (HSETEX|COMMAND INFO) .*",
        *([] if is_compiled() else [r"many: .*thirty-bytes.* => DUMP h"]),
    ),
    "pause": (
        _WIDE_ITEMS,
        r"(SADD .* \.\.\.|SUNION .*|GEORADIUS.* 20000 km.*)",
        r"UpdateTimeToLive .*",
        r"many: .* full tracking table",
    ),
}
"""Regular expressions for titles."""


def is_accepted(case: Case, mark: str) -> bool:
    if mark == "pause" and case.title.startswith("many: ") and case.growth is Growth.LINEAR:
        return True
    return any(re.fullmatch(title, case.title) for title in ACCEPTED.get(mark, ()))
