"""Imitates servers with a JSON module, none of which can be installed.

The bytes follow the RDB format of modules, and the encoding and auxiliary data in the source of valkey-json. Apart
from their checksum, they are written without the code of the product, and `checked` lets the checker of the real
servers read them.
"""

import socketserver
import struct
import subprocess
import threading
from contextlib import contextmanager, suppress
from pathlib import Path
from string import ascii_lowercase, ascii_uppercase, digits
from typing import NamedTuple

from elastickv.redis_api.codecs.crc64 import crc64
from tests.kit.references.redis_server import Server
from tests.kit.tools import program

_ALPHABET = ascii_uppercase + ascii_lowercase + digits + "-_"
_BEFORE_KEYS, _AFTER_KEYS = 1, 2


def _length(number):
    return bytes([number]) if number < 64 else b"\x80" + struct.pack(">I", number)


def _string(text):
    return _length(len(text)) + text


def module_data(name, version, *fields):
    """The ID of a module's type, and fields, which are unsigned numbers or strings."""
    id = int("".join(f"{_ALPHABET.index(letter):06b}" for letter in name) + f"{version:010b}", 2)
    encoded = (b"\x02" + _length(field) if isinstance(field, int) else b"\x05" + _string(field) for field in fields)
    return b"\x81" + struct.pack(">Q", id) + b"".join(encoded) + b"\x00"


def document(text):
    """The RDB type and the value."""
    return b"\x07" + module_data("ReJSON-RL", 3, text)


def string(text):
    return b"\x00" + _string(text)


def _with_checksum(data):
    return data + struct.pack("<Q", crc64(data))


class Flavor(NamedTuple):
    checker: Server
    head: bytes
    version_field: tuple[bytes, bytes]
    module: str
    before: bytes = b""
    after: bytes = b""

    def file(self, values, expiry_times=None):
        """An RDB file with these values, by the names of their keys."""
        parts = [self.head, b"\xfa", *map(_string, self.version_field), self.before, b"\xfe\x00"]
        for name, value in values.items():
            if name in (expiry_times or {}):
                parts.append(b"\xfc" + struct.pack("<q", expiry_times[name]))
            parts += [value[:1], _string(name), value[1:]]
        return _with_checksum(b"".join([*parts, self.after, b"\xff"]))

    def payload(self, value):
        return _with_checksum(value + struct.pack("<H", int(self.head[-3:])))


REDIS_STACK = Flavor(
    Server.REDIS_7_4,
    b"REDIS0012",
    (b"redis-ver", b"7.4.2"),
    "ReJSON",
    before=b"\xf7" + module_data("ft_index0", 24, _BEFORE_KEYS, 0),
    after=b"\xf7" + module_data("scdtype00", 1, _AFTER_KEYS, 0),
)
"""Its search has no index."""
REDIS_8 = Flavor(
    Server.REDIS_8,
    b"REDIS0014",
    (b"redis-ver", b"8.8.0"),
    "ReJSON",
    before=b"\xf7" + module_data("ft_index0", 25, _BEFORE_KEYS, 1, b"the name of an index", 7),
)
VALKEY = Flavor(Server.VALKEY, b"VALKEY080", (b"valkey-ver", b"9.1.0"), "json")
FLAVORS = {"Redis Stack": REDIS_STACK, "Redis 8": REDIS_8, "Valkey": VALKEY}


def checked(path, server):
    """Return the path after redis-check-rdb has accepted the file. It reads the fields of modules that it lacks."""
    checker = Path(program(server.value)).resolve().with_name("redis-check-rdb")
    done = subprocess.run([checker, path], capture_output=True, text=True)
    assert "RDB looks OK" in done.stdout, done.stdout
    return path


_NIL = object()


def _encoded(reply):
    if reply is _NIL:
        return b"$-1\r\n"
    if isinstance(reply, Exception):
        return b"-%b\r\n" % str(reply).encode()
    if isinstance(reply, list):
        return b"*%d\r\n%b" % (len(reply), b"".join(map(_encoded, reply)))
    return b":%d\r\n" % reply if isinstance(reply, int) else b"$%d\r\n%b\r\n" % (len(reply), reply)


class Primary(socketserver.ThreadingTCPServer):
    """Sends its replica the values `before`, and then `changes`. Other clients see the values `after`."""

    daemon_threads = True

    def __init__(self, flavor, before, changes, after, expiry_times):
        super().__init__(("127.0.0.1", 0), _Connection)
        self.flavor, self.values, self.expiry_times = flavor, after, expiry_times
        self.file = flavor.file(before, expiry_times)
        self.stream = b"".join(_encoded(change.encode().split()) for change in changes)
        self.received = []
        self.indexes = {}
        """The replies to FT.INFO by name. Without any, the server has no search."""
        self.synonyms = {}
        """The replies to FT.SYNDUMP by name."""
        self.url = f"redis://127.0.0.1:{self.server_address[1]}"

    def answer(self, words):
        self.received.append(words)
        match [words[0].upper(), *words[1:]]:
            case [b"INFO", *_]:
                return (
                    f"redis_version:7.4.2\r\nrole:master\r\nmaster_replid:history\r\n"
                    f"master_repl_offset:{len(self.stream)}\r\nmodule:name={self.flavor.module},ver=1\r\n"
                    f"db0:keys={len(self.values)},expires={len(self.expiry_times)}\r\n"
                ).encode()
            case [b"SCAN", *_, b"TYPE", b"MBbloom--" | b"trietype0"]:
                return [b"0", []]
            case [b"SCAN", *options]:
                only_documents = options[-2:] == [b"TYPE", b"ReJSON-RL"]
                return [b"0", [name for name, value in self.values.items() if value[0] == 7 or not only_documents]]
            case [b"EXISTS", name]:
                return int(name in self.values)
            case [b"DUMP", name]:
                return self.flavor.payload(self.values[name]) if name in self.values else _NIL
            case [b"PEXPIRETIME", name]:
                return self.expiry_times.get(name, -1)
            case [b"MEMORY", _, name]:
                return len(self.values[name])
            case [b"FUNCTION" | b"FUNCTION LIST", *_]:
                return []
            case [b"FT._LIST"]:
                return list(self.indexes) or ValueError("ERR unknown command 'FT._LIST'")
            case [b"FT.INFO", name]:
                return self.indexes.get(name, ValueError("Unknown index name"))
            case [b"FT.SYNDUMP", name]:
                return self.synonyms.get(name, [])
        return None


class _Connection(socketserver.StreamRequestHandler):
    def handle(self):
        queued = None
        with suppress(ConnectionError):
            while line := self.rfile.readline():
                words = [self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2] for _ in range(int(line[1:]))]
                if words[0] == b"PSYNC":
                    file = self.server.file
                    self.wfile.write(b"+FULLRESYNC history 0\r\n$%d\r\n%b%b" % (len(file), file, self.server.stream))
                    self.rfile.read()  # acknowledgements have no replies
                    return
                reply = self.server.answer(words)
                if words[0] == b"MULTI":
                    queued = []
                elif words[0] == b"EXEC":
                    reply, queued = queued, None
                elif queued is not None:
                    queued.append(reply)
                    reply = None
                self.wfile.write(b"+OK\r\n" if reply is None else _encoded(reply))


@contextmanager
def running_primary(flavor, before, changes=(), after=None, expiry_times=None):
    with Primary(flavor, before, changes, before if after is None else after, expiry_times or {}) as server:
        thread = threading.Thread(target=server.serve_forever, args=[0.02])
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()
