"""Commands of Redis 8 and of modules that this server does not have, and why.

They are not declared, and their error begins as for any unknown command. Clients find out in these two ways whether
they can use a module: COMMAND INFO, or a call that fails with "ERR unknown command".
"""

from __future__ import annotations

from typing import Final

_MODULES: Final = {
    b"ts": b"time series",
    b"cf": b"cuckoo filters",
    b"cms": b"count-min sketches",
    b"topk": b"Top-K lists",
    b"tdigest": b"t-digests",
    b"graph": b"graphs",
}
"""The data type of each missing module, by the part of its command names before the dot."""

_NAMES: Final = {
    b"vector sets are not supported": (
        b"vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim"
    ),
    b"arrays are not supported": (
        b"arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop "
        b"arring arscan arseek arset"
    ),
    b"HOTKEYS is not supported; `elastickv top` and the web console show the most used keys": b"hotkeys",
    b"the commands of RediSearch 1 are not supported; use HSET, DEL, HGETALL, FT.DROPINDEX and FT.SYNUPDATE": (
        b"ft.add ft.addhash ft.del ft.drop ft.get ft.mget ft.synadd"
    ),
    b"the filters of valkey-bloom cannot be loaded, because the hash functions differ; add the items again": b"bf.load",
    b"moving slots is not supported; every node serves all slots": b"trimslots",
}
_REASONS: Final = {name: reason for reason, names in _NAMES.items() for name in names.split()}


def why_absent(name: bytes) -> bytes:
    """Return what is added to the error for an unknown command; empty if no well-known server has it."""
    lowered = name[:128].lower()
    module, dot, _ = lowered.partition(b".")
    if dot and module in _MODULES:
        return b"(%b are not supported: Elastickv cannot load modules)" % _MODULES[module]
    return b"(%b)" % _REASONS[lowered] if lowered in _REASONS else b""
