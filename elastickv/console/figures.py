"""What the consoles of all members show of this node: its load, slow log, clients and most used keys.

`Recorder` notes the load every two seconds and keeps it for ten minutes, so that a console which is opened after a
failure shows what has happened. This needs no other node, and costs some microseconds.

Figures are JSON. Strings that may contain any bytes have one character for each byte (Latin-1), and the page decodes
them.
"""

from __future__ import annotations

import asyncio
import heapq
import time
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Final

import orjson

from elastickv.kv.ports import ClusterControl
from elastickv.metadata.events import EventLog
from elastickv.observability.durations import Durations
from elastickv.observability.memory import memory
from elastickv.pb import console_pb2 as pb
from elastickv.redis_api.commands.info import resident_bytes
from elastickv.redis_api.execution.client_info import full_name
from elastickv.redis_api.execution.monitor import KeySample
from elastickv.redis_api.execution.session import Clients, Session
from elastickv.redis_api.execution.state import ServerState

SAMPLE_SECONDS: Final = 2.0
SAMPLES: Final = 300
"""Ten minutes."""
SLOW_ENTRIES: Final = 128
HOT_KEYS: Final = 50
CLIENTS: Final = 200
"""The limit for the number of clients that a node lists."""
_CLIENTS_PER_TURN: Final = 200
_LONGEST_NAME: Final = 200
_PARTS: Final = 20
_PART_SECONDS: Final = 0.05
_PART_COMMANDS: Final = 100
"""A sample of keys consists of 20 parts with 100 commands each, spread over a second."""

Loads = Mapping[str, Callable[[], Iterable[Durations]]]
"""The durations of the requests of each API, by a name such as "redis reads"."""


class Recorder:
    def __init__(self, control: ClusterControl, loads: Loads) -> None:
        self._control = control
        self._loads = loads
        self._totals: dict[str, list[int]] = {}
        self._cpu = time.process_time()
        self._samples: deque[tuple[int, bytes]] = deque(maxlen=SAMPLES)
        """The time of each sample in Unix milliseconds, and the sample as JSON."""
        self._timer: asyncio.TimerHandle | None = None

    def start(self) -> None:
        """Take a sample at each even second, so that the page can add up those of all nodes."""
        delay = SAMPLE_SECONDS - time.time() % SAMPLE_SECONDS
        if delay < SAMPLE_SECONDS / 2:  # the last timer was a little early
            delay += SAMPLE_SECONDS
        self._timer = asyncio.get_running_loop().call_later(delay, self._continue)

    def stop(self) -> None:
        if self._timer is not None:
            self._timer.cancel()

    def _continue(self) -> None:
        self.start()
        self.take(round(time.time() * 1000))

    def take(self, now_ms: int) -> None:
        """Note the requests since the last sample, and who leads."""
        loads = {}
        for name, durations in self._loads.items():
            total = [sum(column) for column in zip(*(histogram.buckets for histogram in durations()), strict=True)]
            before = self._totals.get(name) or [0] * len(total)
            if sum(total) < sum(before):  # CONFIG RESETSTAT has set them to zero
                before = [0] * len(total)
            self._totals[name] = total
            # By the bit length of the duration in nanoseconds (`observability.durations`).
            added = {str(bits): count - before[bits] for bits, count in enumerate(total) if count > before[bits]}
            if added:
                loads[name] = added
        cpu, self._cpu = self._cpu, time.process_time()
        status = self._control.status()
        sample = [now_ms, status.role, status.term, status.leader_id, round(self._cpu - cpu, 4), loads]
        self._samples.append((now_ms, orjson.dumps(sample)))

    def last(self, seconds: int) -> list[orjson.Fragment]:
        """Return the samples of the last seconds. The clocks of other nodes do not matter."""
        oldest = (time.time() - seconds) * 1000
        return [orjson.Fragment(sample) for at, sample in self._samples if at > oldest]


class NodeFigures:
    """Answers the questions of all consoles about this node."""

    def __init__(
        self,
        recorder: Recorder,
        redis: ServerState,
        facts: Callable[[], dict[str, Any]],
        clients: Clients,
        events: EventLog,
    ) -> None:
        """`facts` are further figures of this node."""
        self._recorder = recorder
        self._redis = redis
        self._facts = facts
        self._clients = clients
        self._events = events

    async def __call__(self, request: pb.ObserveRequest) -> bytes:
        figures = {
            **self._facts(),
            **_memory(),
            "rss": resident_bytes(),
            "samples": self._recorder.last(request.seconds),
        }
        if request.slow_log:
            figures["slow_log"] = [
                {
                    "at": entry.unix_seconds,
                    "us": entry.value,
                    "command": _texts(entry.argv),
                    "client": _text(entry.address),
                    "client_name": _text(entry.client_name),
                }
                for _, entry in zip(range(SLOW_ENTRIES), self._redis.logs.slow.entries, strict=False)
            ]
        if request.hot_keys:
            figures["hot_keys"] = await self._hot_keys()
        if request.events:
            figures["events"] = list(map(list, self._events.recent))
        if request.HasField("clients"):
            figures["clients"] = await self._largest_clients(request.clients.encode().lower())
        return orjson.dumps(figures)

    async def _largest_clients(self, text: bytes) -> dict[str, Any]:
        """Count the clients that match, and describe those with the most memory; ties go to the last active."""
        found = []
        for number, session in enumerate(list(self._clients.values()), 1):
            if any(
                text in field[:_LONGEST_NAME].lower() for field in (session.address, session.name, session.user.name)
            ):
                found.append((session.link.held_bytes(), session.last_active_at, session.id))
            if number % _CLIENTS_PER_TURN == 0:
                await asyncio.sleep(0)
        largest = [self._clients.get(client_id) for *_, client_id in heapq.nlargest(CLIENTS, found)]
        return {"count": len(found), "largest": [_client(session) for session in largest if session is not None]}

    async def _hot_keys(self) -> dict[str, Any]:
        sample = KeySample()
        monitors = self._redis.monitors
        try:
            for _ in range(_PARTS):
                sample.take(monitors, _PART_COMMANDS)
                await asyncio.sleep(_PART_SECONDS)
        finally:
            monitors.pop(sample, None)
        return {
            "commands": sample.commands,
            "keys": [[database, _text(key), count] for (database, key), count in sample.keys.most_common(HOT_KEYS)],
        }


def _client(session: Session) -> dict[str, Any]:
    stats = session.link.stats()
    return {
        "address": _text(session.address),
        "name": _text(session.name[:_LONGEST_NAME]),
        "user": _text(session.user.name[:_LONGEST_NAME]),
        "age": stats.age_seconds,
        "idle": stats.idle_seconds,
        "command": full_name(session, [word[:_LONGEST_NAME] for word in stats.last_command])
        if stats.last_command
        else "",
        "memory": session.link.held_bytes(),
    }


def _memory() -> dict[str, int]:
    """Return the memory of the machine or the container, and how much of it is available."""
    total, available, limited = memory()
    return {"memory_bytes": total, "memory_free_bytes": available, "memory_limited": limited}


def _text(data: bytes) -> str:
    return data.decode("latin-1")


def _texts(words: Sequence[bytes]) -> list[str]:
    return list(map(_text, words))
