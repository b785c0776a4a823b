"""The `Kind` of a type that Redis has in a module whose RDB format is not documented.

Such a value has an RDB type of our own, which other servers refuse instead of misreading it:

    ID  strings, none of which is empty  an empty string

The ID has the form of a module's ID, with the name of the type and a version, so `import` finds it in the same way.
"""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Iterable, Iterator
from typing import Any, ClassVar

from elastickv.redis_api.codecs import rdb, rdb_foreign
from elastickv.redis_api.codecs.rdb import BadFormat, Reader
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.kind import Kind
from elastickv.redis_api.values.rdb_forms import Part, Pause, plain
from elastickv.redis_api.values.records import Record, RecordType


class OwnKind(Kind):
    """The plain form of a value is the list of its strings."""

    is_portable = False
    name: ClassVar[str]
    """The reply to TYPE in Redis, which has nine letters."""
    rdb_type: ClassVar[int]

    @abstractmethod
    def strings(self, db: Database, record: Record) -> Iterator[bytes]: ...

    @abstractmethod
    def checked(self, strings: Iterator[bytes]) -> Iterator[bytes]:
        """Yield the strings of a payload. Raises BadFormat at the first invalid string."""

    def type_name(self, type: RecordType) -> bytes:
        return self.name.encode()

    def encoding(self, db: Database, record: Record) -> bytes:
        return b"raw"

    def load(self, db: Database, record: Record) -> Any:
        return list(self.strings(db, record))

    def rdb_parts(self, db: Database, record: Record, dialect: str) -> tuple[int, Iterable[Part]]:
        return self.rdb_type, self._parts(self.strings(db, record))

    def compact(self, encoding: bytes, value: Any, pause: Pause) -> bytes:
        return rdb.dump_payload(self.rdb_type, self._parts(value))

    def _parts(self, strings: Iterable[bytes]) -> Iterator[bytes]:
        yield rdb.length(rdb_foreign.module_id(self.name, 0))
        yield from map(plain, strings)
        yield plain(b"")

    def skip(self, kind: int, reader: Reader) -> None:
        reader.length()
        while reader.skip_string():
            reader.pause()

    def elements(self, kind: int, reader: Reader) -> Iterator[bytes]:
        if rdb_foreign.module_of(reader) != (self.name, 0):
            raise BadFormat(f"a value of the type {self.name} has an unknown version")
        for string in self.checked(iter(reader.string, b"")):
            reader.pause()
            yield string
