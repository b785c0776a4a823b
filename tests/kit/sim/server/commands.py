"""Random commands and scripts. Most come from the generators of `tests.conformance`, some from the examples."""

from __future__ import annotations

from hashlib import sha1
from random import Random

from tests.conformance.groups import GROUPS, groups_of
from tests.conformance.redis_commands import command
from tests.conformance.words import KEYS, Words
from tests.kit.clients.examples import comparable_examples, on_own_keys
from tests.kit.clients.resp import words
from tests.kit.references.redis_server import Server
from tests.kit.sim.server.documents import DocumentCommands
from tests.kit.sim.server.large_ranges import RangeRemovals

BODY = b"""local replies, at = {}, 2
while ARGV[at] do
  local last = at + ARGV[at]
  replies[#replies + 1] = redis[ARGV[1]](unpack(ARGV, at + 1, last))
  at = last + 1
  for _ = 1, 3000 do end
end
return replies"""
"""Its arguments are call or pcall, and for each command the number of its words and the words. It computes for
long enough that it is also suspended between commands."""
LOADED = BODY + b" -- loaded"
LIBRARY = b"""#!lua name=sim
local function run(KEYS, ARGV) %b end
redis.register_function('run', run)
redis.register_function{function_name='version', callback=function() return %d end, flags={'no-writes'}}"""

SMALL_ENCODINGS = {name: value for group in GROUPS.values() for name, value in group.small.items()}
"""Parameters with which a few elements are too many for a compact encoding."""
ROOMY_BYTES = 1 << 20
"""A limit of entries that no request reaches. A HyperLogLog is larger than the other limits."""
MAX_COMMAND_BYTES = 1000
_ONLY_ALONE = (b"SORT", b"SORT_RO", b"SCAN", b"HSCAN", b"SSCAN", b"ZSCAN", b"JSON.RESP")
"""They fail on only one server for some arguments, need `Group.correctives`, or have integers that Lua rounds."""


def parse(text: str) -> Words:
    return text.encode().split()


def flattened(commands: list[Words]) -> Words:
    return [word for argv in commands for word in (b"%d" % len(argv), *argv)]


class Script(list[bytes]):
    """A call of BODY, which returns the replies to these commands."""

    def __init__(self, name: str, commands: list[Words], function: str, body: bytes = BODY) -> None:
        script = "run" if name == "FCALL" else sha1(LOADED).hexdigest() if "SHA" in name else body
        super().__init__(words(name, script, 0, function, *flattened(commands)))
        self.commands = commands


def hungry_body(size: int) -> bytes:
    """Like BODY, but the script takes so many bytes of memory after its first command."""
    return b"local held " + BODY.replace(b"for _ = 1, 3000 do end", b"held = held or string.rep('x', %d)" % size)


def load_library(version: int) -> Words:
    return words("FUNCTION", "LOAD", "REPLACE", LIBRARY % (BODY, version))


class Commands:
    """The commands of one seed. Most are of two groups, so that they meet values of their own types."""

    def __init__(
        self,
        rng: Random,
        server: Server,
        entry_bytes: int,
        documents: DocumentCommands | None,
        ranges: RangeRemovals | None = None,
    ) -> None:
        self._rng, self._server = rng, server
        self.documents, self.ranges = documents, ranges
        roomy = entry_bytes >= ROOMY_BYTES
        self._groups = [group for group in groups_of(server) if roomy or group is not GROUPS["hyperloglog"]]
        self._topics = rng.choices(self._groups, k=2)

    def _draw(self, *, may_be_malformed: bool) -> Words:
        rng = self._rng
        while True:
            group = rng.choice(self._topics if rng.random() < 0.9 else self._groups)
            if self.documents and rng.random() < 0.75:
                argv = self.documents.draw(may_be_malformed=may_be_malformed)
            elif self.ranges and rng.random() < 0.9:
                argv = self.ranges.draw()
            else:
                argv = command(rng, group) if may_be_malformed else rng.choice(group.makers)(rng)
            if argv[0].upper().startswith(b"PF"):
                # BITOP or APPEND could let a sketch end in the middle of a run, and Valkey reads beyond such an end.
                argv = [b"sketch:" + word if word in KEYS else word for word in argv]
            # What XREAD and XREADGROUP do when they begin to wait is not reported.
            if sum(map(len, argv)) <= MAX_COMMAND_BYTES and b"BLOCK" not in argv and b"block" not in argv:
                return argv

    def single(self) -> Words:
        return self._draw(may_be_malformed=True)

    def several(self, most: int) -> list[Words]:
        """Return commands for a transaction or a script."""
        drawn = [self._draw(may_be_malformed=False) for _ in range(self._rng.randint(1, most))]
        return [argv for argv in drawn if argv[0] not in _ONLY_ALONE] or self.several(most)

    def example(self) -> list[Words]:
        """Return the example of a command, for a transaction."""
        drawn = [words(*call) for call in on_own_keys(self._rng.choice(comparable_examples(self._server)), "example:")]
        return drawn if drawn and all(argv[0] not in _ONLY_ALONE for argv in drawn) else self.example()
