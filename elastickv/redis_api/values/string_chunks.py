"""Large strings, which are stored in chunks from format version 2 on (docs/decisions/0107).

The record of the key has the flag CHUNKED, and its payload begins like that of a split collection (`collections`):

    SPLIT <incarnation:8> <length:8> <bytes of a page:2> <pages of a block:2> <end of blocks:8> <pages:4> <stored:8>

    E <incarnation:8> b <number:4>      a block: SET and other large writes store these
    E <incarnation:8> p <number:4>      a page: small edits store these

A page hides its part of the block beneath it, so an edit never rewrites a block. A chunk may be shorter than its place;
the rest is zeros. So is everything that has neither a page nor a block.
"""

from __future__ import annotations

from collections.abc import Iterator
from struct import Struct
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.kv.keyspace import read_u32, u32
from elastickv.kv.views.view import MAX_BYTES, View
from elastickv.redis_api.values.collections import SPLIT, SPLIT_FIELDS, elements
from elastickv.redis_api.values.records import Record
from elastickv.thresholds import THRESHOLDS

_HEADER: Final = Struct(f">{SPLIT_FIELDS}HHQIQ")
_KEY_BYTES: Final = 14
_ZEROS: Final = bytes(1 << 16)
_FETCHED_BLOCKS: Final = 32
_DENSE: Final = 4
"""Data that fill more than this fraction (1/n) of a block are stored as a block."""


class Chunks:
    """A string in chunks. Writes go to the view at once; the caller then stores the new `header`."""

    def __init__(self, view: View, header: bytes, at: int = 0) -> None:
        _, incarnation, length, page_bytes, block_pages, blocks_end, pages, stored = _HEADER.unpack_from(header, at)
        self._view = view
        self._incarnation: bytes = incarnation
        self._prefix = elements(incarnation)
        self.length: int = length
        """The length of the string. Increasing the length appends zeros."""
        self._page_bytes: int = page_bytes
        self._block_bytes: int = page_bytes * block_pages
        self._blocks_end: int = blocks_end
        """No block has bytes from this position on."""
        self.pages: int = pages
        """The number of pages that are stored."""
        self.stored: int = stored
        """The bytes of the keys and values of all chunks."""
        self._number = -1
        """The number of the page that was used last. The page is cached, because an edit reads and then writes it."""
        self._content = b""
        self._is_stored = False

    def header(self) -> bytes:
        sizes = self._page_bytes, self._block_bytes // self._page_bytes
        return _HEADER.pack(SPLIT, self._incarnation, self.length, *sizes, self._blocks_end, self.pages, self.stored)

    @property
    def step(self) -> int:
        """How many bytes are best read at once."""
        return 4 * self._block_bytes if self.pages else self._block_bytes

    def _block_key(self, at: int) -> bytes:
        return self._prefix + b"b" + u32(at // self._block_bytes)

    def _page_key(self, number: int) -> bytes:
        return self._prefix + b"p" + u32(number)

    # reading

    def read(self, start: int, end: int) -> bytes:
        """The bytes from `start` up to `end`, as far as they exist."""
        end = min(end, self.length)
        if start >= end:
            return b""
        size = self._page_bytes
        first = start // size * size
        if end - first <= size:
            return _padded(self._page(start // size)[start - first : end - first], end - start)
        pages = self._pages_between(first, end)
        if not pages:
            return self._read_blocks(start, end)
        beneath = self._read_blocks(first, end) if len(pages) * size < end - first else b""
        parts: list[bytes] = []
        done = 0
        for number, page in pages:
            at = number * size - first
            if at > done:
                parts.append(beneath[done:at])
            parts.append(_padded(page, size))
            done = at + size
        if done < len(beneath):
            parts.append(beneath[done:])
        return _cut(b"".join(parts), start - first, end - first)

    def __getitem__(self, where: slice) -> bytes:
        return self.read(where.start, where.stop)

    def whole(self, start: int, end: int) -> bytes:
        """`read` for any size, with pauses. Raises KvError(TOO_LARGE) if copies of the result would take too long."""
        size = min(end, self.length) - start
        most = max(self._view.most_bytes, MAX_BYTES)
        if size > most:
            raise KvError(
                Fault.TOO_LARGE,
                f"a transaction, a script or SORT can read {most} bytes of a string at once (--raftMaxEntryBytes), "
                f"and not {size}; read parts with GETRANGE, or send GET by itself",
            )
        return self.read(start, end) if size <= self.step else b"".join(list(self.parts(start, end)))

    def parts(self, start: int, end: int) -> Iterator[bytes]:
        """Yield what `read` returns in small parts, with pauses in between."""
        end = min(end, self.length)
        step = self.step
        while start < end:
            stop = min(end, (start // step + 1) * step)
            self._expect_blocks(start, end)
            yield self.read(start, stop)
            self._view.pause()
            start = stop

    def _expect_blocks(self, start: int, end: int) -> None:
        """Have the next blocks of this range fetched together, if one of them needs the disk."""
        size = self._block_bytes
        starts = range(start // size * size, min(end, self._blocks_end), size)
        self._view.expect(map(self._block_key, starts[:_FETCHED_BLOCKS]))

    def _page(self, number: int) -> bytes:
        """The content of a page, whether it is stored or not. Zeros at its end may be missing."""
        if number != self._number:
            at = number * self._page_bytes
            page = self._view.get(self._page_key(number)) if self.pages and at < self.length else None
            self._is_stored = page is not None
            if page is None:
                within = at % self._block_bytes
                page = self._block(at)[within : within + self._page_bytes]
            self._number, self._content = number, page
        return self._content

    def _block(self, at: int) -> bytes:
        block = self._view.get(self._block_key(at)) if at < self._blocks_end else None
        return b"" if block is None else block

    def _read_blocks(self, start: int, end: int) -> bytes:
        """Read the bytes from `start` up to `end` from the blocks, ignoring the pages."""
        size = self._block_bytes
        parts: list[bytes] = []
        while start < end:
            first = start // size * size
            stop = min(end, first + size)
            parts.append(_padded(_cut(self._block(start), start - first, stop - first), stop - start))
            start = stop
        return b"".join(parts)

    def _pages_between(self, start: int, end: int) -> list[tuple[int, bytes]]:
        """The numbers and contents of the stored pages that have bytes from `start` up to `end`."""
        first, stop = start // self._page_bytes, (min(end, self.length) - 1) // self._page_bytes + 1
        if not self.pages or first >= stop:
            return []
        if stop - first > THRESHOLDS.few_pages:
            scan = self._view.scan(self._page_key(first), self._page_key(stop))
            return [(read_u32(key, _KEY_BYTES - 4), page) for key, page in scan]
        if stop - first > 1:
            self._view.expect(map(self._page_key, range(first, stop)))
        found = [(number, self._view.get(self._page_key(number))) for number in range(first, stop)]
        return [(number, page) for number, page in found if page is not None]

    # writing

    def write(self, offset: int, data: bytes) -> None:
        """Replace the bytes from `offset` on. The string grows as needed."""
        end = offset + len(data)
        at = offset
        while at < end:
            stop = min(end, (at // self._block_bytes + 1) * self._block_bytes)
            if _DENSE * (stop - at) > self._block_bytes:
                self._write_block(at, _cut(data, at - offset, stop - offset))
                self._view.pause()
            else:
                stop = min(end, (at // self._page_bytes + 1) * self._page_bytes)
                self._write_page(at, data[at - offset : stop - offset])
            at = stop
        self.length = max(self.length, end)

    def __setitem__(self, where: slice, data: bytes) -> None:
        self.write(where.start, data)

    def _write_page(self, at: int, part: bytes) -> None:
        number, start = at // self._page_bytes, at % self._page_bytes
        old = self._page(number)
        end = start + len(part)
        if _padded(old[start:end], len(part)) == part:
            return
        page = b"".join((_padded(old[:start], start), part, old[end:] if end < len(old) else b""))
        self._view.put(self._page_key(number), page)
        if self._is_stored:
            self.stored += len(page) - len(old)
        else:
            self.stored += _KEY_BYTES + len(page)
            self.pages += 1
        self._content, self._is_stored = page, True

    def _write_block(self, at: int, part: bytes) -> None:
        first = at // self._block_bytes * self._block_bytes
        end = first + self._block_bytes
        before, after = _padded(self.read(first, at), at - first), self.read(at + len(part), end)
        block = b"".join((before, part, after)) if before or after else part
        for number, page in self._pages_between(first, end):
            self._view.delete(self._page_key(number))
            self.stored -= _KEY_BYTES + len(page)
            self.pages -= 1
        self._number = -1
        old = self._block(first)
        if old:
            self.stored -= _KEY_BYTES + len(old)
        if not self._put_block(first, block) and old:
            self._view.delete(self._block_key(first))

    def _put_block(self, at: int, block: bytes) -> bool:
        """Store a block, unless it has only zeros. Returns whether the block was stored."""
        if _ZEROS.startswith(block):
            return False
        self._view.put(self._block_key(at), block)
        self.stored += _KEY_BYTES + len(block)
        self._blocks_end = max(self._blocks_end, at + len(block))
        return True

    def can_become(self, length: int) -> bool:
        """Whether `replace` may be called with a string of this length."""
        return not self.pages and self._blocks_end <= length + THRESHOLDS.few_blocks * self._block_bytes

    def replace(self, source: bytes, start: int = 0) -> None:
        """Make `source[start:]` the string. The blocks keep their keys, so the memtable holds only the newest ones."""
        old_end, size = self._blocks_end, self._block_bytes
        self.length, self._blocks_end, self.stored, self._number = len(source) - start, 0, 0, -1
        for at in range(0, max(self.length, old_end), size):
            if not self._put_block(at, source[start + at : start + at + size]) and at < old_end:
                self._view.delete(self._block_key(at))
            self._view.pause()

    def copy_from(self, source: Chunks) -> None:
        """Make an empty string equal to `source`. Raises KvError(TOO_LARGE) as `fill` does."""
        size = self._block_bytes
        if source.pages or source._block_bytes != size or source.stored + size > self._view.most_bytes:
            self.fill(source.parts(0, source.length))
            return
        for at in range(0, source._blocks_end, size):
            source._expect_blocks(at, source.length)
            self._put_block(at, source._block(at))
            self._view.pause()
        self.length = source.length

    def fill(self, parts: Iterator[bytes]) -> None:
        """Write these parts to an empty string. Raises KvError(TOO_LARGE), without a change, as soon as it is clear
        that they do not fit into a log entry."""
        writes: list[tuple[int, bytes]] = []
        length = size = 0
        for part in parts:
            for offset, chunk in without_zeros(part):
                writes.append((length + offset, chunk))
                size += _KEY_BYTES + len(chunk)
            self._view.check_size(size)
            length += len(part)
        for offset, chunk in writes:
            self.write(offset, chunk)
            self._view.pause()
        self.length = length

    def delete_if_few(self) -> bool:
        """Delete all chunks, unless there are many. Returns whether the chunks were deleted."""
        few = self.can_become(0)
        if few:
            self.replace(b"")
        return few


def _padded(data: bytes, size: int) -> bytes:
    return data if len(data) >= size else data + bytes(size - len(data))


def _cut(data: bytes, start: int, end: int) -> bytes:
    """Return `data[start:end]`. Compiled code would make a copy even if the slice is all of `data`."""
    return data if not start and end >= len(data) else data[start:end]


def opened(view: View, record: Record) -> Chunks:
    """The string of a record with CHUNKED."""
    return Chunks(view, record.raw, record.start)


def empty(view: View, incarnation: bytes) -> Chunks:
    return Chunks(view, _HEADER.pack(SPLIT, incarnation, 0, THRESHOLDS.page_bytes, THRESHOLDS.block_pages, 0, 0, 0))


def without_zeros(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield the parts of `data` that must be written, with their offsets: blocks, or pages where zeros prevail."""
    size = THRESHOLDS.page_bytes
    for first in range(0, len(data), THRESHOLDS.block_bytes):
        block = _cut(data, first, first + THRESHOLDS.block_bytes)
        if _ZEROS.startswith(block):
            continue
        pages: list[tuple[int, bytes]] = []
        for at in range(0, len(block), size):
            page = block[at : at + size]
            if not _ZEROS.startswith(page):
                pages.append((first + at, page))
                if _DENSE * len(pages) > THRESHOLDS.block_pages:
                    pages = [(first, block)]
                    break
        yield from pages
