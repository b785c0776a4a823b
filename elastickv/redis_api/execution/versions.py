"""The versions of Redis and Valkey that INFO, HELLO and scripts report. Clients choose their features by them.

docs/decisions/0094-sentinel-and-cluster-clients.md#versions has the reasons for the numbers.
"""

from __future__ import annotations

from typing import Final

REDIS: Final = "7.4.0"
VALKEY: Final = "9.1.0"


def for_scripts() -> dict[bytes, bytes | int]:
    """Return the constants of the Lua table `server`."""
    found: dict[bytes, bytes | int] = {b"SERVER_NAME": b"valkey"}
    for name, version in ((b"REDIS_VERSION", REDIS), (b"VALKEY_VERSION", VALKEY)):
        major, minor, patch = map(int, version.split("."))
        found[name] = version.encode()
        found[name + b"_NUM"] = major << 16 | minor << 8 | patch
    return found
