"""Records when and how often keys were used, for `eviction`, in a table with a limited number of 32-bit slots.

A key's slot is chosen by hash, so no memory is kept per key, and there may be many millions of keys. There are as many
slots as keys, up to MAX_SLOTS. Keys that share a slot count as used when one of them was, and a key that was deleted
and created again keeps its history. Accesses before this node became leader, or before the policy was set, are not
known: all keys then count as used at that moment.

While a policy is active, every lookup of a key's record goes through `recording`, which replaces `View.get`. Without
a policy, commands pay nothing for this module.
"""

from __future__ import annotations

import random
from abc import ABC, abstractmethod
from array import array
from collections.abc import Callable
from typing import Final

from elastickv.kv.views.view import View

MIN_SLOTS: Final = 1 << 16
MAX_SLOTS: Final = 1 << 24
"""A table of this size takes 64 MB of memory."""
_WORD: Final = (1 << 32) - 1
_HALF: Final = 1 << 31

Get = Callable[[bytes], bytes | None]


class Accesses(ABC):
    def __init__(self, view: View) -> None:
        self._view = view
        self.slots = array("I", (self._fresh(),)) * MIN_SLOTS

    def fit(self, keys: int) -> bool:
        """Grow the table for this many keys. Returns whether the caller must call `recording` again."""
        before = len(self.slots)
        while len(self.slots) < min(keys, MAX_SLOTS):
            self.slots.extend(self.slots)  # a key's new slot is one of the two that now hold its old slot's value
        return len(self.slots) != before

    def slot(self, physical: bytes) -> int:
        return hash(physical) & len(self.slots) - 1

    @abstractmethod
    def _fresh(self) -> int:
        """The initial value of a slot."""

    @abstractmethod
    def recording(self, get: Get) -> Get:
        """Return `get`, wrapped so that it also records that the key was used."""

    @abstractmethod
    def ranks(self, records: list[bytes]) -> list[int]:
        """The eviction rank of each record: the highest rank is evicted first. Only using a key lowers its rank."""


class LruAccesses(Accesses):
    """Slots hold the time of the last use in tenths of a second (Redis: seconds). They wrap around after 13 years."""

    def _now(self) -> int:
        return self._view.now_ms // 100 & _WORD

    def _fresh(self) -> int:
        return self._now()

    def recording(self, get: Get) -> Get:
        view, slots = self._view, self.slots
        mask = len(slots) - 1

        def recorded(physical: bytes) -> bytes | None:
            slots[hash(physical) & mask] = view.now_ms // 100 & _WORD
            return get(physical)

        return recorded

    def ranks(self, records: list[bytes]) -> list[int]:
        slots, mask = self.slots, len(self.slots) - 1
        base = self._now() + _HALF  # so that a time in the future (a clock that was ahead) does not make a key look old
        return [(base - slots[hash(record) & mask] & _WORD) - _HALF for record in records]

    def idle_seconds(self, physical: bytes) -> int:
        return max(0, *self.ranks([physical])) // 10

    def set_idle(self, physical: bytes, seconds: int) -> None:
        idle = min(seconds * 10, _HALF - 1)
        self.slots[self.slot(physical)] = (self._now() - idle) & _WORD


_NEW: Final = 5
"""The counter of a new key, so that it has a chance to be used before it is evicted (LFU_INIT_VAL in Redis)."""
_MAX_COUNTER: Final = 255


class LfuAccesses(Accesses):
    """Slots hold what Redis keeps: the minute of the last use in 16 bits, and a logarithmic counter in 8 bits."""

    def __init__(self, view: View, rng: random.Random, log_factor: int, decay_minutes: int) -> None:
        super().__init__(view)
        self._rng = rng
        self.log_factor = log_factor
        self.decay_minutes = decay_minutes

    def _minute(self) -> int:
        return self._view.now_ms // 60_000 & 0xFFFF

    def _fresh(self) -> int:
        return self._minute() << 8 | _NEW

    def recording(self, get: Get) -> Get:
        view, slots = self._view, self.slots
        mask = len(slots) - 1
        chance = self._rng.random
        decay = self.decay_minutes
        chances = [1 / (max(0, counter - _NEW) * self.log_factor + 1) for counter in range(_MAX_COUNTER)] + [0.0]

        def recorded(physical: bytes) -> bytes | None:
            raw = get(physical)
            slot = hash(physical) & mask
            word = slots[slot]
            minute = view.now_ms // 60_000 & 0xFFFF
            counter = word & 0xFF
            if word >> 8 != minute and decay:
                counter = max(0, counter - (minute - (word >> 8) & 0xFFFF) // decay)
            if raw is None:
                counter = max(counter, _NEW)  # the command may be about to create the key
            elif chance() < chances[counter]:
                counter += 1
            slots[slot] = minute << 8 | counter
            return raw

        return recorded

    def ranks(self, records: list[bytes]) -> list[int]:
        slots, mask = self.slots, len(self.slots) - 1
        minute = self._minute()
        decay = self.decay_minutes or 1 << 16
        words = [slots[hash(record) & mask] for record in records]
        return [_MAX_COUNTER - max(0, (word & 0xFF) - (minute - (word >> 8) & 0xFFFF) // decay) for word in words]

    def counter(self, physical: bytes) -> int:
        return _MAX_COUNTER - self.ranks([physical])[0]

    def set_counter(self, physical: bytes, counter: int) -> None:
        self.slots[self.slot(physical)] = self._minute() << 8 | counter
