"""Reads and writes RDB files, in which Redis stores all databases.

    "REDIS" and 4 digits of the version, or "VALKEY" and 3; opcodes with their data; 0xFF and a CRC-64

Values are not decoded. `RdbReader` only finds their ends, so that RESTORE can read them as payloads of DUMP.
"""

from __future__ import annotations

import io
from collections.abc import Callable, Iterator
from contextlib import closing
from enum import IntEnum
from functools import cache
from typing import IO, Final, NamedTuple, TypeAlias

from elastickv.redis_api.codecs import rdb, rdb_foreign
from elastickv.redis_api.codecs.crc64 import crc64
from elastickv.redis_api.values import rdb_values
from elastickv.redis_api.values.kinds import KINDS
from elastickv.redis_api.values.records import RecordType
from elastickv.tools.losses import Losses
from elastickv.tools.migration.errors import key_text
from elastickv.tools.migration.rdb_input import Incomplete, Recording, Source, SourceReader

NEWEST_FILE: Final = rdb.NEWEST_VERSION
LARGE_BYTES = 1 << 20
"""A value with more bytes, after decompression, becomes a `LargeKey`."""
_FIRST_WITH_CHECKSUM: Final = 5
_MAX_NAME_BYTES: Final = 64 << 20
"""The limit in bytes for the name of a key and for the code of a library."""
_MAX_EMPTY_BYTES: Final = 64
_MAX_FIELDS: Final = 100
_INDEXES: Final = ("ft_index0", "Vk-Search")
_DICTIONARIES: Final = "scdtype00"
"""The module types under which search modules store these."""
_type_of: Final = cache(rdb_values.type_of)
_EMPTY_AUX_BYTES: Final = 5
"""The modules of Redis Stack write a count of 0 if they have no data. A field for the phase and an end surround it."""


class _Code(IntEnum):
    """Opcodes. Smaller numbers are types of values."""

    SLOT_IMPORT = 0xF3
    """Valkey's meaning of this opcode. In Redis, it is `rdb_foreign.METADATA`."""
    SLOT_SIZES = 0xF4
    FUNCTION = 0xF5
    DRAFT_FUNCTION = 0xF6
    MODULE_AUX = 0xF7
    IDLE_TIME = 0xF8
    FREQUENCY = 0xF9
    AUX = 0xFA
    SIZES = 0xFB
    EXPIRY_MS = 0xFC
    EXPIRY_SECONDS = 0xFD
    SELECT = 0xFE
    END = 0xFF


class Key(NamedTuple):
    database: int
    name: bytes
    payload: bytes
    """As returned by DUMP."""
    expires_ms: int
    """Unix time; 0 when the key does not expire."""

    @property
    def type(self) -> RecordType:
        return _type_of(self.payload[0], rdb.version_of(self.payload) >= rdb.VALKEY_VERSION)


class Function(NamedTuple):
    code: bytes


class LargeKey(NamedTuple):
    """A key whose value is in a file. The file is closed when `RdbReader.items` continues."""

    database: int
    name: bytes
    expires_ms: int
    kind: int
    version: int
    file: IO[bytes]
    size: int
    """The decompressed size of the strings in the value."""

    @classmethod
    def of(cls, key: Key) -> LargeKey:
        kind, version, file = key.payload[0], rdb.version_of(key.payload), io.BytesIO(key.payload[1:-10])
        size = rdb.Reader(key.payload).skip_string() if kind == rdb.TYPE_STRING else len(key.payload)
        return cls(key.database, key.name, key.expires_ms, kind, version, file, size)

    @property
    def type(self) -> RecordType:
        return rdb_values.type_of(self.kind, self.version >= rdb.VALKEY_VERSION)

    def reader(self) -> rdb.Reader:
        """Read the value from its beginning. Former readers become invalid."""
        self.file.seek(0)
        return SourceReader(self.file, valkey=self.version >= rdb.VALKEY_VERSION)

    def whole(self) -> Key:
        self.file.seek(0)
        return Key(self.database, self.name, _payload(self.kind, self.file.read(), self.version), self.expires_ms)


class Refused(NamedTuple):
    database: int
    name: bytes
    what: str

    def __str__(self) -> str:
        return f"the key {key_text(self.name)} of database {self.database} is {self.what}, which is not supported"


Item: TypeAlias = Key | LargeKey | Refused | Function


class RdbReader:
    """Reads the keys and functions of an RDB file. Raises ValueError when the file is invalid."""

    def __init__(self, source: Source) -> None:
        self._recording = Recording(source)
        self.fields: dict[bytes, bytes] = {}
        """The auxiliary fields that were read so far."""
        self.arriving_slots: set[int] = set()
        """The slots that were migrating to this Valkey node. Their keys belong to another node, and are skipped."""
        self._modules: set[str] = set()
        self._database = 0
        self._name: bytes | None = None
        """The name of the key whose value is being read."""
        head = self._recording.read(9)
        valkey = head.startswith(b"VALKEY")
        digits = head.removeprefix(b"VALKEY" if valkey else b"REDIS")
        if len(head) < 9 or digits == head or not digits.isdigit():
            raise ValueError("this is not an RDB file")
        self.version = int(digits)
        if self.version != rdb.VALKEY_VERSION if valkey else not 1 <= self.version <= NEWEST_FILE:
            raise ValueError(
                f"the RDB file has version {self.version}, and versions up to {NEWEST_FILE} (Redis 8.8) and version "
                f"{rdb.VALKEY_VERSION} (Valkey 9.1) are supported"
            )
        self._reader = SourceReader(self._recording, valkey=valkey)
        self._reader.at = len(head)

    def __iter__(self) -> Iterator[Key | Function]:
        """Like `items`, with each value in memory. A value that is not supported is an error."""
        for item in self.items():
            if isinstance(item, Refused):
                raise ValueError(str(item))
            yield item.whole() if isinstance(item, LargeKey) else item

    def items(self) -> Iterator[Item]:
        """Read the file to its end, in bounded memory."""
        try:
            with closing(self._recording):
                yield from self._items()
        except Incomplete:
            raise ValueError(f"the RDB file is incomplete or damaged: it ends {self._place()}") from None
        except rdb_foreign.Unsupported as error:
            raise ValueError(str(Refused(self._database, self._name or b"", str(error)))) from None
        except rdb.TooLarge:
            raise ValueError(f"the RDB file has a name or library that is too large, {self._place()}") from None
        except rdb.BadFormat as error:
            raise ValueError(f"the RDB file is damaged {self._place()}{f': {error}' if str(error) else ''}") from None

    def report(self, losses: Losses, has_indexes: bool = False) -> None:
        """Note the data of modules that were skipped. With `has_indexes`, search indexes are copied in another way."""
        for name in sorted(self._modules):
            if name == _DICTIONARIES:
                remedy = "copy them with FT.DICTDUMP and FT.DICTADD"
                losses.note("dictionaries", f"the spelling dictionaries of the source are not copied; {remedy}")
            elif name not in _INDEXES:
                losses.note("modules", f"the module {name} has data of its own, which are not copied")
            elif not has_indexes:
                losses.note("indexes", f"the search indexes ({name}) are not copied; create them with FT.CREATE")

    def _place(self) -> str:
        key = "" if self._name is None else f", in the key {key_text(self._name)} of database {self._database}"
        return f"at byte {self._reader.at}{key}"

    def _items(self) -> Iterator[Item]:
        reader, expires_ms, refused = self._reader, 0, ""
        while True:
            reader.room, self._name = _MAX_NAME_BYTES, None
            match code := reader.take(1)[0]:
                case _ if code < _Code.SLOT_IMPORT:
                    if item := self._key(code, expires_ms, refused):
                        yield item
                    expires_ms, refused = 0, ""
                case _Code.EXPIRY_MS | _Code.EXPIRY_SECONDS:
                    size, unit = (8, 1) if code == _Code.EXPIRY_MS else (4, 1000)
                    time = int.from_bytes(reader.take(size), "little", signed=True) * unit
                    expires_ms = 0 if time == -1 else max(time, 1)
                case rdb_foreign.METADATA if not reader.valkey:
                    refused = rdb_foreign.skip_metadata(reader)
                case _Code.FUNCTION:
                    yield Function(reader.string())
                case _Code.END:
                    self._check_sum()
                    return
                case _:
                    self._detail(code)

    def _detail(self, code: int) -> None:  # noqa: C901
        reader = self._reader
        match code:
            case _Code.SELECT:
                self._database = reader.length()
            case _Code.IDLE_TIME:
                reader.length()
            case _Code.FREQUENCY:
                reader.take(1)
            case _Code.AUX:
                name, value = reader.string(), reader.string()
                if len(self.fields) < _MAX_FIELDS and len(name) + len(value) < 1024:
                    self.fields[name] = value
            case _Code.SIZES | _Code.SLOT_SIZES:  # the keys and those that expire; a slot has its number first
                for _ in range(2 if code == _Code.SIZES else 3):
                    reader.length()
            case _Code.SLOT_IMPORT:  # the name of the job, and ranges
                reader.skip_string()
                for _ in range(reader.length()):
                    first, last = reader.length(), reader.length()
                    if not first <= last < 1 << 14:
                        raise rdb.BadFormat("a range of slots is invalid")
                    self.arriving_slots.update(range(first, last + 1))
            case _Code.MODULE_AUX:
                module, start = rdb_foreign.module_name(reader), reader.at
                rdb_foreign.skip_fields(reader)
                if reader.at - start > _EMPTY_AUX_BYTES and len(self._modules) < _MAX_FIELDS:
                    self._modules.add(module)
            case _Code.DRAFT_FUNCTION:
                raise rdb.BadFormat("it has a function in the format of a release candidate of Redis 7.0")

    def _check_sum(self) -> None:
        if self.version >= _FIRST_WITH_CHECKSUM:
            crc = self._recording.checksum()
            if int.from_bytes(self._reader.take(8), "little") not in (crc, 0):  # 0 when rdbchecksum is off
                raise ValueError("the RDB file is damaged: its checksum does not match")

    def _key(self, kind: int, expires_ms: int, refused: str) -> Key | LargeKey | Refused | None:
        reader, database = self._reader, self._database
        if kind not in _known_types(reader.valkey) and not rdb_foreign.is_foreign(kind, reader):
            raise ValueError(
                f"the RDB file has the unknown type or opcode {kind} {self._place()}; it is damaged, or comes from a "
                "product with codes of its own, such as Redis Enterprise"
            )
        name = self._name = reader.string()
        item: Key | LargeKey | Refused | None
        if rdb_foreign.is_foreign(kind, reader):
            item = Refused(database, name, rdb_foreign.skip_value(kind, reader))
        else:
            reader.room, reader.string_bytes = rdb.MAX_STRING, 0
            self._recording.keep()
            try:
                KINDS[_type_of(kind, reader.valkey)].skip(kind, reader)
            except rdb_foreign.Unsupported as error:  # the value of another module, which was read to its end
                refused = str(error)
            value, size = self._recording.kept(), reader.string_bytes
            if refused:
                item = Refused(database, name, refused)
            elif isinstance(value, bytes) and size <= LARGE_BYTES:
                item = Key(database, name, _payload(kind, value, self.version), expires_ms)
                if kind != rdb.TYPE_STRING and len(value) + size <= _MAX_EMPTY_BYTES and _is_empty(item.payload):
                    return None  # old versions have written such keys, and servers skip them
            else:
                file = io.BytesIO(value) if isinstance(value, bytes) else value
                item = LargeKey(database, name, expires_ms, kind, self.version, file, size)
        if self.arriving_slots:
            from elastickv.redis_api.commands.cluster import slot_of  # which loads all commands

            return None if slot_of(name) in self.arriving_slots else item
        return item


def _payload(kind: int, value: bytes, version: int) -> bytes:
    """Return a value as a payload of DUMP.

    A type that Redis and Valkey have in common gets a version that both accept.
    """
    return rdb.dump_payload(kind, [value], version if kind >= rdb_values.FIRST_OF_DIALECTS else rdb.COMMON_VERSION)


def _is_empty(payload: bytes) -> bool:
    reader = rdb.Reader(payload)
    _, read = KINDS[rdb_values.type_of(payload[0], reader.valkey)].forms(reader.valkey)[payload[0]]
    return read is not None and next(read(reader), None) is None


class RdbWriter:
    """Writes an RDB file that Redis 7.0 and newer versions can load."""

    def __init__(self, write: Callable[[bytes], object]) -> None:
        self._target = write
        self._crc = 0
        self._database = -1
        self._write(b"REDIS%04d" % rdb.WRITTEN_VERSION)

    def function(self, code: bytes) -> None:
        """Write a library of functions. Libraries must come before the keys."""
        self._write(bytes((_Code.FUNCTION,)) + b"".join(rdb.string(code)))

    def key(self, key: Key) -> None:
        parts: list[bytes | memoryview] = []
        if key.database != self._database:
            self._database = key.database
            parts += [bytes((_Code.SELECT,)), rdb.length(key.database)]
        if key.expires_ms:
            parts += [bytes((_Code.EXPIRY_MS,)), key.expires_ms.to_bytes(8, "little")]
        self._write(b"".join([*parts, key.payload[:1], *rdb.string(key.name), key.payload[1:-10]]))

    def end(self) -> None:
        self._write(bytes((_Code.END,)))
        self._target(self._crc.to_bytes(8, "little"))

    def _write(self, data: bytes) -> None:
        self._crc = crc64(data, self._crc)
        self._target(data)


@cache
def _known_types(valkey: bool) -> frozenset[int]:
    return frozenset(number for kind in KINDS.values() for number in kind.forms(valkey))
