"""JSON documents, which the real server does not know. The model in `tests.kit.documents` executes their commands.

In the real server, a document is a hash whose only field has its text. So that server still decides what WATCH, the
databases and the commands for all keys do.
"""

from __future__ import annotations

from random import Random

from tests.conformance.words import NEVER, Words
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.clients.resp import decode, words
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.documents import model
from tests.kit.documents.generator import Generator

TURN_ON = words(*TURN_ON_MODULES)
HOT_KEY = b"json"
HOT_DOCUMENT = b'{"name":"the document that all clients change","log":[0,0,0,0,0,0],"inner":{"a":[1,2,3],"b":{}}}'
KEYS = (b"doc1", b"doc2", b"doc3")
"""Only the commands of `DocumentCommands` use them, so they are never real hashes."""
FINAL_READS = ("TYPE KEY", "JSON.GET KEY", "JSON.DEBUG MEMORY KEY", "JSON.TYPE KEY $..*", "GET KEY", "PEXPIRETIME KEY")
FOR_ALL_KEYS = (
    "DEL {0}",
    "UNLINK {0} {1}",
    "RENAME {0} {1}",
    "RENAMENX {0} {1}",
    "COPY {0} {1}",
    "COPY {0} {1} REPLACE",
    "COPY {0} {1} REPLACE",
    "COPY json {0} REPLACE",
    "COPY {0} {1} DB 1 REPLACE",
    "MOVE {0} 1",
    f"EXPIREAT {{0}} {NEVER}",
    f"EXPIREAT {{0}} {NEVER}",
    "EXPIRE {0} 100000",
    "EXPIRE {0} 0",
    "PERSIST {0}",
    "EXPIRETIME {0}",
    "EXISTS {0} {1}",
    "TYPE {0}",
    "TYPE {0}",
    "SET {0} text",
    "SET {0} text KEEPTTL",
    "APPEND {0} text",
    "GET {0}",
)


def is_of_model(argv: Words) -> bool:
    name = argv[0].upper()
    return name.startswith(b"JSON.") or (name == b"TYPE" and len(argv) == 2 and argv[1] in (HOT_KEY, *KEYS))


class DocumentCommands:
    def __init__(self, seed: int) -> None:
        self._rng = rng = Random(f"documents/{seed}")
        self._keys = KEYS[: rng.randint(2, 3)]
        self._generator = Generator(rng, self._keys, size=rng.choice([10, 20, 40]))
        self._guess: dict[bytes, object] = {}
        """Roughly what the keys hold if all commands succeed, so that most paths match."""

    def preparation(self) -> list[Words]:
        commands = [words("JSON.SET", key, "$", self._generator.document()) for key in self._keys]
        for argv in commands:
            model.execute(self._guess, argv, 2)
        return [words("JSON.SET", HOT_KEY, "$", HOT_DOCUMENT), *commands]

    def draw(self, *, may_be_malformed: bool) -> Words:
        rng, guess = self._rng, self._guess
        if rng.random() < 0.8:
            argv = self._generator.command(guess, may_be_malformed=may_be_malformed)
            model.execute(guess, argv, 2)
            return argv
        argv = rng.choice(FOR_ALL_KEYS).format(*(key.decode() for key in rng.sample(self._keys, 2))).encode().split()
        if argv[0] in (b"COPY", b"RENAME") and b"DB" not in argv:
            guess[argv[2]] = guess.get(argv[1], HOT_DOCUMENT)
        if argv[0] in (b"DEL", b"UNLINK", b"RENAME", b"MOVE"):
            guess.pop(argv[1], None)
        return argv


def execute_in_model(client: BlockingClient, argv: Words, protocol: int) -> bytes:
    """Return the reply of the model, and store its changes in the selected database of the real server."""
    if argv[0].upper() == b"TYPE":
        return client.one(*argv).replace(b"+hash", b"+ReJSON-RL")
    before = {}
    for key in model.keys_of(argv):
        text = decode(client.one("HGET", key, "text"))
        if text is not None:
            before[key] = text if isinstance(text, bytes) else model.OTHER
    after = dict(before)
    reply = model.execute(after, argv, protocol)
    client.many([[b"DEL", key] for key in before if key not in after])
    client.many([[b"HSET", key, b"text", text] for key, text in after.items() if text != before.get(key)])
    return reply
