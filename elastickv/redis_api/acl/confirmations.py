"""Confirms that this node's copy of the users has every change that was acknowledged before a given moment.

The usual proof is that of a read: the leader's lease, or a ReadIndex request. A follower that is behind with its data,
or has damaged data, cannot get that proof, although it can forward commands. So it also asks the leader whether their
users are the same.

Decision: docs/decisions/0153-confirmed-logins.md
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import Final

from elastickv.clock import Clock
from elastickv.errors import KvError
from elastickv.kv.ports import Store
from elastickv.kv.replication.local_reads import LocalReads
from elastickv.marks import reached
from elastickv.process.tasks import cancel
from elastickv.redis_api.acl.users import Users

DIAGNOSIS_SECONDS: Final = 1.0
"""How long a request that also works without a majority waits for a confirmation."""
RETRY_SECONDS: Final = 0.2
MAX_WITHHELD_BYTES: Final = 32 << 20
_DELIVERY_BYTES: Final = 384

Answer = Callable[[bool], None]
"""Called with False if there was no confirmation within the request timeout."""


class Confirmations:
    def __init__(self, store: Store, users: Users, clock: Clock) -> None:
        self._store = store
        self._users = users
        self._reads = LocalReads(store, clock)
        self.digest_of: Callable[[str], Awaitable[bytes]]
        """Asks a member for its `confirmed_digest`. Raises OSError. Set by the server."""
        self._next: list[Answer] = []
        """The questions of this turn of the event loop, which share a task."""
        self._tasks: dict[asyncio.Task[None], None] = {}

    @property
    def are_needless(self) -> bool:
        """Whether this node knows without asking that it has the newest users."""
        return self._store.serving and self._store.has_lease

    def ask(self, answer: Answer) -> None:
        """Call `answer` later, when this node has all changes of users that were acknowledged before this call."""
        if not self._store.serving and self._reads.allowed:
            self._reads.join(partial(self._after_read_index, answer))
        else:
            self._ask_patiently(answer)

    async def confirm(self, *, for_diagnosis: bool = False) -> bool:
        """Like `ask`, and return the answer."""
        if self.are_needless:
            return True
        if for_diagnosis and self._store.leader() is None:
            return False
        answer: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
        self.ask(answer.set_result)
        await asyncio.wait([answer], timeout=DIAGNOSIS_SECONDS if for_diagnosis else None)
        return answer.done() and answer.result()

    async def confirmed_digest(self) -> bytes:
        """Return `Users.digest` after all changes that were acknowledged before this call. Raises KvError."""
        await self._store.read_barrier()
        return self._users.digest

    async def stop(self) -> None:
        await cancel(*self._tasks)

    def _after_read_index(self, answer: Answer, confirmed: bool) -> None:
        if confirmed and not self._users.is_behind:
            answer(True)
        else:
            self._ask_patiently(answer)

    def _ask_patiently(self, answer: Answer) -> None:
        if not self._next:
            task = asyncio.get_running_loop().create_task(self._answer_next(), name="confirm the users")
            self._tasks[task] = None
            task.add_done_callback(self._tasks.pop)
        self._next.append(answer)

    async def _answer_next(self) -> None:
        answers, self._next = self._next, []
        confirmed = await (self._catch_up() if self._store.serving else self._catch_up_or_compare())
        await self._users.wait_until_parsed()
        for answer in answers:
            answer(confirmed)

    async def _catch_up(self) -> bool:
        try:
            await self._store.read_barrier()
        except KvError:
            reached("a node cannot confirm its users")
            return False
        return True

    async def _catch_up_or_compare(self) -> bool:
        ways = [asyncio.create_task(self._catch_up()), asyncio.create_task(self._compare_until_equal())]
        try:
            await asyncio.wait(ways, return_when=asyncio.FIRST_COMPLETED)
            return any(way.done() and way.result() for way in ways)
        finally:
            await cancel(*ways)

    async def _compare_until_equal(self) -> bool:
        while True:
            leader = self._store.leader()
            if leader is not None and not self._store.serving:
                with suppress(OSError):
                    if await self.digest_of(leader.id) == self._users.digest:
                        reached("a follower has the same users as its leader")
                        return True
            await asyncio.sleep(RETRY_SECONDS)


class Withheld:
    """Deliveries to clients, in their order. Some must wait for a confirmation, which disconnects the recipients that
    have lost their permission."""

    def __init__(self, confirmations: Confirmations, disconnect: Callable[[], None]) -> None:
        """`disconnect` ends the connections of all recipients. It is called if no confirmation comes in time."""
        self._confirmations = confirmations
        self._disconnect = disconnect
        self._deliveries: deque[tuple[Callable[[], None], int]] = deque()
        self._bytes = 0
        self._is_asking = False
        self._must_ask_again = False
        self._covered = 0
        """How many deliveries have waited since before the present question."""

    def add(self, deliver: Callable[[], None], size: int, *, confirm: bool) -> None:
        if not self._deliveries and (not confirm or self._confirmations.are_needless):
            deliver()
            return
        self._deliveries.append((deliver, size + _DELIVERY_BYTES))
        self._bytes += size + _DELIVERY_BYTES
        self._must_ask_again |= confirm
        if self._bytes - self._deliveries[0][1] > MAX_WITHHELD_BYTES:
            self._give_up()
        elif not self._is_asking:
            self._ask()

    def _ask(self) -> None:
        self._is_asking, self._must_ask_again, self._covered = True, False, len(self._deliveries)
        self._confirmations.ask(self._answered)

    def _answered(self, confirmed: bool) -> None:
        if confirmed:
            self._deliver(self._covered if self._must_ask_again else len(self._deliveries))
        elif self._deliveries:
            self._give_up()
        self._is_asking = False
        if self._deliveries:
            self._ask()

    def _give_up(self) -> None:
        self._covered = 0
        self._disconnect()
        self._deliver(len(self._deliveries))

    def _deliver(self, count: int) -> None:
        for _ in range(count):
            deliver, size = self._deliveries.popleft()
            self._bytes -= size
            deliver()
