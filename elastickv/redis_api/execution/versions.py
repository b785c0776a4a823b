"""The versions of Redis and Valkey that INFO, HELLO and scripts report. Clients choose their features by them.

docs/decisions/0094-sentinel-and-cluster-clients.md#versions has the reasons for the numbers.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from elastickv.formats import Since


class Versions(NamedTuple):
    redis: str
    valkey: str
    """Empty if none is reported."""

    def for_scripts(self) -> dict[bytes, bytes | int]:
        """Return the constants of the Lua table `server`."""
        found: dict[bytes, bytes | int] = {b"SERVER_NAME": b"valkey" if self.valkey else b"redis"}
        for name, version in ((b"REDIS_VERSION", self.redis), (b"VALKEY_VERSION", self.valkey)):
            if version:
                major, minor, patch = map(int, version.split("."))
                found[name] = version.encode()
                found[name + b"_NUM"] = major << 16 | minor << 8 | patch
        return found


NEWEST: Final = Versions("7.4.0", "9.1.0")
_OF_FORMAT_1: Final = Versions("7.2.4", "")
"""Until `elastickv finalize`, hash fields cannot expire, and the leader may be a node of the release before."""


def versions_of(format_version: int) -> Versions:
    return NEWEST if format_version >= Since.REDIS_7_4 else _OF_FORMAT_1
