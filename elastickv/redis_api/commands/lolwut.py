"""LOLWUT: shows a picture and the version."""

from __future__ import annotations

import random
from typing import Final

from elastickv.redis_api.codecs.arguments import integer
from elastickv.redis_api.codecs.replies import Verbatim
from elastickv.redis_api.execution import versions
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply

_WIDTH: Final = 66
_WATER: Final = "~~ ~~~ ~ ~~~~ ~~ ~"
_RAFT: Final = ("      |\\      ", "      |_\\     ", "   ___|____   ", "   (______)   ")


@manual("""
    LOLWUT [VERSION version:integer]
    Displays a picture and the Redis version with which this server is compatible.
    since: 5.0.0, complexity: O(1)
    large (varies): LOLWUT
""")
@COMMANDS.command("lolwut", arity=-1, flags=Flag.READONLY | Flag.FAST | Flag.LOCAL, group="server")
def lolwut(call: Call) -> Reply:
    """A raft at a random place on the sea. The options of Redis have no effect."""
    if len(call.argv) > 2 and call.argv[1].upper() == b"VERSION":
        integer(call.argv[2])
    chance = random.Random(call.now_ms)
    place = chance.randrange(_WIDTH - len(_RAFT[0]))
    lines = [" " * place + line.rstrip() for line in _RAFT]
    for _ in range(3):
        shift = chance.randrange(len(_WATER))
        lines.append((_WATER * 5)[shift : shift + _WIDTH])
    lines += ["", f"Redis ver. {versions.REDIS}", ""]
    return Verbatim(b"txt", "\n".join(lines).encode())
