"""Reads and edits one document. The payload of its record is

    INLINE  <JSON text>
    SPLIT   <incarnation:8> <records:8> <their bytes:8> <last ID:8> <JSON text with references to parts>

An edit names its place by a *location* such as ("users", 0, "name"). It changes the run that holds this place, which
is encoded when an edit of another run follows. So many edits in one run cost little more than one.
"""

from __future__ import annotations

from codecs import BOM_UTF8
from collections.abc import Callable, Iterable
from struct import Struct
from typing import Any, Final

from elastickv.kv.keyspace import u64
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.values.collections import INLINE, SPLIT, SPLIT_FIELDS
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.json.arrays import Run, StoredArray
from elastickv.redis_api.values.json.objects import StoredObject
from elastickv.redis_api.values.json.parts import BYTES_PER_STEP, RECORD_BYTES, Parts
from elastickv.redis_api.values.json.splitting import largest_run, split, split_into_runs
from elastickv.redis_api.values.json.stored import MISSING, OBJECT, Key, Values, type_of
from elastickv.redis_api.values.json.strings import StoredString
from elastickv.redis_api.values.json.text import MARK, encode, from_stored, to_stored
from elastickv.redis_api.values.records import Record, RecordType
from elastickv.thresholds import THRESHOLDS

Location = tuple[Key, ...]

MAX_BYTES: Final = 512 << 20
"""The maximum size of a document, because clients cannot read a longer reply."""
_TOO_LARGE: Final = RedisError(b"ERR the document would have more than %d bytes" % MAX_BYTES)
_HEADER: Final = Struct(f">{SPLIT_FIELDS}QQ")
_INLINE: Final = bytes((INLINE,))
_REFERENCE_BYTES: Final = len(MARK) + 16


def inline_text(record: Record) -> bytes | None:
    """The text of a document that has no parts."""
    return record.raw[record.start + 1 :] if record.raw[record.start] == INLINE else None


class _Holder:
    """A run of a stored array or object, whose members are changed in memory."""

    def __init__(self, owner: StoredArray | StoredObject, key: bytes, run: Run | None) -> None:
        self.owner = owner
        self.key = key
        self.run = run
        self.members: Any = owner.parts.members(key)


class Document:
    def __init__(self, db: Database, record: Record | None) -> None:
        """Without a record, the document has no value until `replace`."""
        self.record = record
        self._db = db
        self._text = b""
        """The stored text of the root, unless the root has changed."""
        self._top: list[Any] = []
        """A list with the parsed root as its only item; empty until the root is parsed."""
        self._edited: _Holder | None = None
        self._parsed_bytes = 0
        self.changed = False
        if record is None or record.raw[record.start] == INLINE:
            self._text = b"" if record is None else record.raw[record.start + 1 :]
            self.values = Values(Parts(db.view))
        else:
            _, incarnation, records, size_bytes, last_id = _HEADER.unpack_from(record.raw, record.start)
            self._text = record.raw[record.start + _HEADER.size :]
            self.values = Values(Parts(db.view, incarnation, records, size_bytes, last_id))

    # reading

    @property
    def exists(self) -> bool:
        return bool(self._text or self._top)

    @property
    def size_bytes(self) -> int:
        return len(self._text) + self.values.parts.size_bytes + self._parsed_bytes

    def root(self) -> Any:
        if not self._top:
            self.values.parts.work(len(self._text) // BYTES_PER_STEP)
            self._top.append(from_stored(self._text))
        return self.values.open(self._top[0])

    def at(self, location: Location) -> Any:
        """Return the open value (see `stored`) at a location, or MISSING."""
        value = self.root()
        for key in location:
            value = self.values.child(value, key)
            if value is MISSING:
                break
        return value

    def write(self, value: Any, emit: Callable[[bytes], None]) -> None:
        """Emit the JSON text of an open value in pieces."""
        self._encode_edited()
        self.values.write(value, emit)

    def write_all(self, emit: Callable[[bytes], None]) -> None:
        """`write` for the root of a document that has not changed. Nothing is parsed for this."""
        self.values.write_stored(self._text, emit)

    def text_of(self, value: Any) -> bytes:
        if not self.values.parts.records:
            return encode(value)
        pieces: list[bytes] = []
        self.write(value, pieces.append)
        return b"".join(pieces)

    # editing

    def parse(self, text: bytes, depth: int) -> Any:
        """Parse a client's text for one place, which is inside `depth` arrays and objects. Raises RedisError."""
        self._parsed_bytes += min(len(text), largest_run())
        self._db.view.check_size(self._parsed_bytes)
        self.values.parts.work(1 + len(text) // BYTES_PER_STEP)
        return split(self.values, text.removeprefix(BOM_UTF8), depth)

    def replace(self, text: bytes, *, must_fit: bool = True) -> None:
        """Replace the root. The present parts are purged in the background."""
        self.values, self._edited = Values(Parts(self._db.view)), None
        self.values.parts.must_fit = must_fit
        self._top, self._text, self.changed = [self.parse(text, 0)], b"", True

    def set(self, location: Location, value: Any) -> None:
        """Replace a value, or add a member to an object. `value` is a scalar, an empty container or from `parse`."""
        self.changed = True
        if not location:
            self.root()
            self._begin(None)
            self.values.drop(self._top[0])
            self._top[0] = value
            return
        holder, parent = self._walk(location[:-1])
        key = location[-1]
        if type(parent) is StoredObject and isinstance(key, str) and not parent.run_of(key):
            self._encode_edited()
            parent.extend({key: value})
            return
        holder, members, key = self._slot(holder, parent, key)
        self._begin(holder)
        if type(members) is list or key in members:
            self.values.drop(members[key])
        members[key] = value

    def delete(self, location: Location, keys: Iterable[Any]) -> None:
        """Delete existing members of the object or array at `location`. Indexes must descend."""
        self.changed = True
        holder, parent = self._walk(location)
        if type(parent) is StoredArray:
            self._delete_elements(parent, keys)
            return
        for key in keys:
            self.values.parts.work(1)
            member_holder, members, _ = self._slot(holder, parent, key)
            self._begin(member_holder)
            if type(parent) is StoredObject and member_holder is not None:
                parent.forget(key, member_holder.key)
            self.values.drop(members.pop(key))

    def _delete_elements(self, array: StoredArray, indexes: Iterable[int]) -> None:
        self._encode_edited()
        parts = self.values.parts
        run = Run(0, 0, 0)
        members: list[Any] = []
        for index in indexes:
            if not run.start <= index < run.stop:
                if run.stop:
                    self._put_run(array, run, members)
                run = array.run_at(index)
                members = list(parts.members(u64(run.id)))
            parts.work(1)
            self.values.drop(members.pop(index - run.start))
        if run.stop:
            self._put_run(array, run, members)

    def insert(self, location: Location, index: int, elements: list[Any]) -> None:
        """Insert values from `parse` into the array at `location`."""
        self.changed = True
        holder, array = self._walk(location)
        if type(array) is list:
            self._begin(holder)
            array[index:index] = elements
            return
        self._encode_edited()
        if length := len(array):
            run = array.run_at(min(index, length - 1))
            members, at = self.values.parts.members(u64(run.id)), index - run.start
            self._put_run(array, run, members[:at] + elements + members[at:])
        else:
            array.replace(0, split_into_runs(self.values, encode(elements)))

    def append(self, location: Location, pieces: Iterable[str]) -> None:
        """Append to the string at `location`."""
        self.changed = True
        string = self.at(location)
        for piece in pieces:
            if type(string) is StoredString:
                string.append(piece)
            else:
                self.set(location, self.parse(encode(string + piece), 0))
                string = self.at(location)

    def merge(self, location: Location, source: Document, patch: Any) -> None:
        """Apply an open value of another document as a JSON merge patch (RFC 7396)."""
        if type_of(patch) != OBJECT:
            self.set(location, self.parse(source.text_of(patch), len(location)))
            return
        target = self.at(location)
        if target is MISSING or type_of(target) != OBJECT:
            self.set(location, self.parse(b"{}", len(location)))
        for name, member in source.values.children(patch):
            self.values.parts.work(1 + len(location))
            if member is not None:
                self.merge((*location, name), source, member)
            elif self.at((*location, name)) is not MISSING:
                self.delete(location, (name,))

    def _walk(self, location: Location) -> tuple[_Holder | None, Any]:
        """Find an existing value. Returns the run that holds it (None for the key's own record), and the open value."""
        holder, value = None, self.root()
        self.values.parts.work(1 + len(location))
        for key in location:
            holder, members, key = self._slot(holder, value, key)
            value = self.values.open(members[key])
        return holder, value

    def _slot(self, holder: _Holder | None, parent: Any, key: Any) -> tuple[_Holder | None, Any, Any]:
        """Return the run and the list or dict that hold a child of `parent`, and its key in that list or dict."""
        if type(parent) is StoredObject:
            holder = _Holder(parent, parent.run_of(key), None)
            return holder, holder.members, key
        if type(parent) is StoredArray:
            run = parent.run_at(key)
            holder = _Holder(parent, u64(run.id), run)
            return holder, holder.members, key - run.start
        return holder, parent, key

    def _begin(self, holder: _Holder | None) -> None:
        """Prepare a change to the members of this run. If another run was being edited, encode that run first."""
        if holder is None or self._edited is None or holder.key != self._edited.key:
            self._encode_edited()
            self._edited = holder
            if holder is not None:
                self.values.parts.edit(holder.key, holder.members)

    def _encode_edited(self) -> None:
        holder, self._edited = self._edited, None
        if holder is None:
            return
        self.values.parts.edit(b"", None)
        if isinstance(holder.owner, StoredArray):
            assert holder.run is not None
            self._put_run(holder.owner, holder.run, holder.members)
        elif holder.members:
            self.values.parts.put(holder.key, to_stored(self._slimmed(holder.members)))
        else:
            holder.owner.delete_run(holder.key)

    def _put_run(self, array: StoredArray, run: Run, members: list[Any]) -> None:
        parts, text = self.values.parts, encode(members)
        parts.work(len(text) // BYTES_PER_STEP)
        if members and len(text) <= largest_run():
            parts.put(u64(run.id), to_stored(text))
            if len(members) != run.stop - run.start:
                array.replace(run.start, [(run.id, len(members))])
        else:
            parts.put(u64(run.id), None)
            array.replace(run.start, split_into_runs(self.values, text) if members else [])

    def _slimmed(self, members: dict[str, Any]) -> bytes:
        """Encode a run of an object. Members stay in their run, so a full one gets references to its largest values."""
        text = encode(members)
        self.values.parts.work(len(text) // BYTES_PER_STEP)
        if len(text) <= largest_run():
            return text
        texts = {name: encode(member) for name, member in members.items()}
        size, slim = len(text), dict(members)
        for name in sorted(texts, key=lambda name: -len(texts[name])):
            if size <= THRESHOLDS.document_part_bytes or len(texts[name]) <= _REFERENCE_BYTES:
                break
            slim[name] = split(self.values, texts[name], 0, always=True)
            size -= len(texts[name]) - _REFERENCE_BYTES
        return encode(slim)

    # saving

    def finish(self, key: bytes) -> int:
        """Encode the changes, and check all limits. Returns the number of bytes that `save` is going to write."""
        self._encode_edited()
        parts, text = self.values.parts, encode(self._top[0])
        if len(text) > largest_run():
            text = encode(split(self.values, text, 0))
        self._text = to_stored(text) if parts.records else text
        if parts.size_bytes + len(text) > MAX_BYTES:
            raise _TOO_LARGE
        size = parts.changed_bytes + len(key) + len(self._text) + RECORD_BYTES
        self._db.view.check_size(size)
        return size

    def save(self, key: bytes, deadline: int | None = None) -> None:
        """Store the document, after `finish`. Without a `deadline`, an existing key keeps its deadline."""
        parts, head = self.values.parts, _INLINE
        if parts.records:
            parts.incarnation = parts.incarnation or self._db.databases.new_incarnation()
            parts.write()
            head = _HEADER.pack(SPLIT, parts.incarnation, parts.records, parts.size_bytes, parts.next_id)
        if self.record is not None and deadline is None:
            self._db.rewrite(self.record, head, self._text)
        else:
            self._db.store(key, RecordType.JSON, head + self._text, deadline or 0)


def argument(db: Database, text: bytes) -> Document:
    """Parse an argument that is read but not stored. Raises RedisError.

    The parts need not fit into a log entry. If even the text does not, that limit still bounds their memory."""
    document = Document(db, None)
    document.replace(text, must_fit=len(text) > db.view.most_bytes)
    return document
