"""Lets trimming with ACKED skip the entries that it has found pending before, so that it does not read them each time.

    a          position  checked:16 floor:16
    a <ID:16>  an entry up to `checked` that a group has acknowledged since, empty; there is none below `floor`

Every other entry up to `checked` is pending in a group. A stream has these records only while many entries
at its start are pending.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from elastickv.redis_api.values.stream import ids
from elastickv.redis_api.values.stream.streams import Stream
from elastickv.thresholds import THRESHOLDS

_MARK: Final = b"a"


class Backlog:
    """How far trimming with ACKED has checked a stream. One command uses the object."""

    def __init__(self, stream: Stream) -> None:
        self._stream = stream
        self._view = stream.db.view
        self._prefix = stream.prefix + _MARK
        self._stored = self._view.get(self._prefix) or bytes(32)
        self.checked = ids.id_of(self._stored[:16])
        self._floor = ids.id_of(self._stored[16:])

    def acknowledged(self, id: int) -> None:
        """Note that the entry is no longer pending in one of the groups."""
        if id <= self.checked:
            self._view.put(self._prefix + ids.key_of(id), b"")
            self._floor = min(self._floor, id)
            self.save()

    def candidates(self, most: int | None, end: int) -> Iterator[tuple[int, bytes]]:
        """Yield the entries up to `end` that may no longer be pending, for `Stream.trim_if`. Then call `save`.

        An entry counts as checked when the next one is requested.
        """
        stream = self._stream
        if 0 < self.checked < stream.first:
            self.forget()
        # The pending entries of the first node can end a trim only if the stream is only slightly too long.
        to_read = (
            0
            if self.checked and (most is None or stream.count - most > THRESHOLDS.few_pending)
            else THRESHOLDS.few_pending
        )
        read = 0
        for entry in stream.stored(0, end):
            if to_read <= 0:
                break
            count = stream.count
            yield entry
            read = entry[0]
            to_read -= stream.count == count
        else:
            return
        yield from self._acknowledged_between(read, min(end, self.checked))
        self.checked = max(self.checked, read)
        for entry in stream.stored(self.checked + 1, end):
            yield entry
            self.checked = entry[0]

    def _acknowledged_between(self, after: int, end: int) -> Iterator[tuple[int, bytes]]:
        if self._floor > end:
            return
        found = False
        for key, _ in self._view.scan(self._prefix + ids.key_of(self._floor), self._prefix + ids.key_of(end) + b"\0"):
            found = True
            self._floor = id = ids.id_of(key[-16:])
            if id > after:
                yield from self._stream.stored(id, id)
            self._view.delete(key)
        if found:
            self._floor = end

    def save(self) -> None:
        position = ids.key_of(self.checked) + ids.key_of(self._floor)
        if position != self._stored:
            self._view.put(self._prefix, position)
            self._stored = position

    def forget(self) -> None:
        """Let the next trim read all entries again."""
        if self.checked:
            self._stream.delete_records(_MARK)
            self.checked = self._floor = 0
            self._stored = bytes(32)
