"""Guesses which keys the scripts of a job queue will need next, and fetches them. That is only advice to the cache.

A script of BullMQ pops the ID `17` from a list, and then sleeps for `bull:mail:17` and `bull:mail:17:lock`, one after
the other. So the list gets the *patterns* `bull:mail:…` and `bull:mail:…:lock`, and later pops fetch them for the IDs
that come next in the list. The same holds for the lowest members of a sorted set.

Decision: docs/decisions/0133-cold-reads.md#queues
"""

from __future__ import annotations

import re
from contextlib import suppress
from functools import partial
from typing import Final

from elastickv.errors import KvError
from elastickv.kv.cold.fetching import Span
from elastickv.kv.keyspace import REDIS, prefix_end
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.redis_api.values.collections import elements, incarnation_of
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.kinds import KINDS
from elastickv.redis_api.values.records import PREFIX_LENGTH, parse
from elastickv.thresholds import THRESHOLDS

_FROM_END: Final = {b"LPOP": False, b"RPOP": True, b"RPOPLPUSH": True, b"LMOVE": False, b"ZPOPMIN": False}
_MAX_ID_BYTES: Final = 200
_REMEMBERED_IDS: Final = 256
_QUEUES: Final = 256
_PATTERNS: Final = 12
_FETCHED_ELEMENTS: Final = 32
_NAME_AT: Final = PREFIX_LENGTH + 8
_IN_WORD: Final = re.compile(rb"[0-9A-Za-z]{2}")


class _Queue:
    def __init__(self) -> None:
        self.patterns: list[tuple[bytes, bytes]] = []
        """What stands before and after the ID in a key."""
        self.new_patterns: list[tuple[bytes, bytes]] = []
        self.guessed: set[bytes] = set()
        """The IDs of the last guess."""
        self.pops_until_guess = 0
        self.fetches = 0
        """How many have not ended."""


class QueueGuesses:
    def __init__(self, view: View) -> None:
        self._view = view
        self._queues: dict[bytes, _Queue] = {}
        self._popped: dict[bytes, _Queue] = {}
        """The IDs that were popped last."""

    def after_command(self, db: Database, argv: list[bytes], reply: object) -> None:
        """Call this for the commands of a script while the state is not cached. May sleep, like the command."""
        name = argv[0].upper()
        if name not in _FROM_END:
            return
        while isinstance(reply, list | tuple) and reply:
            reply = reply[0]
        if not isinstance(reply, bytes) or not 0 < len(reply) <= _MAX_ID_BYTES:
            return
        physical = db.physical(argv[1])
        queue = self._queues.pop(physical, None) or _Queue()
        self._popped.pop(reply, None)
        self._queues[physical] = self._popped[reply] = queue
        for remembered, most in ((self._queues, _QUEUES), (self._popped, _REMEMBERED_IDS)):
            if len(remembered) > most:
                del remembered[next(iter(remembered))]
        queue.pops_until_guess -= 1
        if queue.patterns and queue.pops_until_guess <= 0 and queue.fetches <= THRESHOLDS.guessed_jobs:
            from_end = argv[3].upper() == b"RIGHT" if name == b"LMOVE" else _FROM_END[name]
            self._guess(db, queue, self._next_ids(db, physical, from_end))

    def note_wait(self, wanted: list[bytes | Span]) -> None:
        """A job that writes has to sleep for these records."""
        for physical in wanted[:_PATTERNS]:
            if isinstance(physical, bytes) and physical.startswith(REDIS):
                self._learn(physical[_NAME_AT:])

    def _learn(self, key: bytes) -> None:
        for job_id in sorted([job_id for job_id in self._popped if job_id in key], key=len, reverse=True):
            before, _, after = key.rpartition(job_id)
            if not (_IN_WORD.match(before[-1:] + job_id[:1]) or _IN_WORD.match(job_id[-1:] + after[:1])):
                queue = self._popped[job_id]
                if (before, after) not in queue.patterns:
                    queue.patterns = [*queue.patterns[1 - _PATTERNS :], (before, after)]
                    queue.new_patterns = [*queue.new_patterns[1 - _PATTERNS :], (before, after)]
                    queue.pops_until_guess = 0
                return

    def _next_ids(self, db: Database, physical: bytes, from_end: bool) -> list[bytes]:
        raw = self._view.get(physical)
        if raw is None:
            return []
        record = parse(physical, raw)
        length, _, between = KINDS[record.type].sortable(db, record)
        count = min(length, THRESHOLDS.guessed_jobs)
        ids = []
        for job_id in between(length - count, length) if from_end else between(0, count):
            if len(job_id) > _MAX_ID_BYTES:  # these are whole jobs, and reading them ahead would cost much
                break
            ids.append(job_id)
        return ids[::-1] if from_end else ids

    def _guess(self, db: Database, queue: _Queue, ids: list[bytes]) -> None:
        """Each job has a fetch of its own, so that the next one is ready first."""
        new_patterns, queue.new_patterns = queue.new_patterns, []
        for job_id in ids:
            self._fetch(db, queue, [job_id], new_patterns if job_id in queue.guessed else queue.patterns)
        if new_patterns:  # later scripts may need them for the jobs that have begun
            self._fetch(db, queue, [job_id for job_id, of in self._popped.items() if of is queue], new_patterns)
        queue.guessed, queue.pops_until_guess = set(ids), len(ids) // 4

    def _fetch(self, db: Database, queue: _Queue, ids: list[bytes], patterns: list[tuple[bytes, bytes]]) -> None:
        view = self._view
        guesses = [db.physical(before + job_id + after) for job_id in ids for before, after in patterns]
        if keys := [key for key in guesses if not view.is_in_memory(key)]:
            reached("the keys of the next jobs of a queue are fetched")
            queue.fetches += 1
            view.cold.fetches.start(view.flushed, [*keys], partial(self._fetch_elements, queue, keys))

    def _fetch_elements(self, queue: _Queue, keys: list[bytes]) -> None:
        """A large job has its fields in records of their own."""
        view = self._view
        queue.fetches -= 1
        spans: list[bytes | Span] = []
        with suppress(KvError):  # the state is closed or damaged
            for key in keys[:_PATTERNS]:  # the jobs that have begun are cached
                raw = None if view.cold.lacks(view.flushed, key) else view.flushed.get(key)
                if raw and (incarnation := incarnation_of(raw)) is not None:
                    prefix = elements(incarnation)
                    spans.append(Span(prefix, prefix_end(prefix), False, _FETCHED_ELEMENTS))
        if spans:
            view.cold.fetches.start(view.flushed, spans, lambda: None, is_own=True)
