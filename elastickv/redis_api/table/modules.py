"""The modules of Redis whose commands this server has.

Libraries change what they do when they find a module. So while the setting json-and-search is off, the server announces
none, and their commands are unknown.
"""

from __future__ import annotations

from typing import Final

SETTING: Final = "json-and-search"
HOW_TO_TURN_ON: Final = (
    b"JSON and search are turned off; turn them on for the whole cluster with CONFIG SET json-and-search yes, "
    b"or with elastickv_json_and_search in the inventory"
)

JSON: Final = "ReJSON"
SEARCH: Final = "search"
BLOOM: Final = "bf"
VERSIONS: Final = {JSON: 20803, SEARCH: 21005, BLOOM: 20802}
"""The module versions of Redis Stack 7.4, because that is the version of Redis that the server reports."""


def usable(turned_on: bool) -> dict[str, int]:
    """The `VERSIONS` of the modules whose commands work at present."""
    return VERSIONS if turned_on else {}


def announced(turned_on: bool) -> list[dict[bytes, object]]:
    """The reply to MODULE LIST, and the field `modules` of HELLO."""
    return [
        {b"name": name.encode(), b"ver": version, b"path": b"", b"args": []}
        for name, version in usable(turned_on).items()
    ]
