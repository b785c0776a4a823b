"""The clients of a drill that run transactions. `transaction_checker` judges their results.

There are two counters: a *pair* of keys that only change together, and a number at the end of a *large* string, which
is stored in chunks. The clients work in rounds. All begin a round at the same time and with the same counter, so that
few transactions cause many conflicts. In each round with the pair, the client of one node sends a long transaction.

Each command waits for the reply to the one before. In a pipeline, the commands after a refused MULTI would be executed
one by one, which could look like half a transaction.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial

from elastickv.drill.clients import Client, Closer, Keys, NotExecuted, Reply, SharedState, SteadyClient
from elastickv.drill.history import Pending, Value
from elastickv.drill.recording import Node
from elastickv.drill.transaction_checker import LONG, READ, SHORT, WATCHED

OFFSET, DIGITS = 10 * 1024, 10
"""The offset and the length of the counter in the large string."""
DELAY = """-- elastickv drill
local stop = os.clock() + ARGV[1]
for _ = 1, 1000000 do
  for _ = 1, 1000 do end
  if os.clock() > stop then break end
end"""
"""The script that a long transaction runs between its two writes. It computes for a given time, so that even a fast
leader suspends the transaction."""
SPREAD_SECONDS = 0.005
"""The clients begin within this time, so that some read while the write of another is not committed yet."""


def round_seconds(pause: float) -> float:
    """Return the length of a round. Round n begins when `time.monotonic` reaches n times this length. `pause` is the
    pause between the requests of the other clients."""
    return max(0.1, 25 * pause)


def sender_of_long(round_number: int, nodes: Sequence[Node]) -> Node | None:
    """Return the node that gets the long transaction of a round; None in a round with the large string."""
    return None if round_number % 2 else nodes[round_number // 2 % len(nodes)]


class Counters(Keys):
    def of(self, epoch: int) -> list[tuple[str, str]]:
        return [(f"{self.prefix}:{epoch}:{name}", READ) for name in ("pair", "large")]

    @property
    def stored(self) -> list[str]:
        return [key for counter, _ in self.all for key in _keys(counter)]


def _is_large(counter: str) -> bool:
    return counter.endswith(":large")


def _keys(counter: str) -> list[str]:
    return [counter] if _is_large(counter) else [f"{counter}-a", f"{counter}-b"]


def _get(key: str) -> tuple[str, ...]:
    return ("GETRANGE", key, str(OFFSET), str(OFFSET + DIGITS - 1)) if _is_large(key) else ("GET", key)


def _put(key: str, number: int) -> tuple[str, ...]:
    return ("SETRANGE", key, str(OFFSET), f"{number:0{DIGITS}}") if _is_large(key) else ("SET", key, str(number))


class Transactions(Client):
    """A client whose transactions return the numbers that they have left in the keys of their counter."""

    async def read(self, kind: str, key: str) -> Value:
        replies = await self._transact([_get(stored_key) for stored_key in _keys(key)])
        return tuple(int(reply or 0) for reply in replies)

    async def _transact(self, commands: Sequence[Sequence[str]]) -> Reply:
        replies = await self._execute(await self._connect(), commands)
        if replies is None:
            raise NotExecuted("EXEC has answered nil without WATCH")
        return replies


class TransactionClient(Transactions, SteadyClient):
    def __init__(
        self, shared: SharedState, name: str, node: Node, long_seconds: float, allowed: Callable[[], bool]
    ) -> None:
        """The client leaves out the rounds in which transactions are not `allowed`."""
        super().__init__(shared, name, node)
        self._long_seconds = long_seconds
        self._allowed = allowed

    async def run(self) -> None:
        stopping, seconds = self._shared.stopping, round_seconds(self._shared.pause)
        try:
            while True:
                number = int(time.monotonic() / seconds) + 1
                with suppress(TimeoutError):
                    await asyncio.wait_for(stopping.wait(), number * seconds - time.monotonic())
                if stopping.is_set() or not await self._choose_node():
                    return
                if self._allowed():
                    await self._round(number)
        finally:
            await self.close()

    async def _round(self, number: int) -> None:
        (pair, _), (large, _) = self._shared.keys.now
        sender = sender_of_long(number, self._shared.nodes)
        if sender is None:
            counter, kinds = large, (WATCHED, WATCHED)
        elif sender == self._home:
            counter, kinds = pair, (LONG, READ)
        else:
            counter, kinds = pair, (WATCHED, self._rng.choice((SHORT, READ)))
            # WATCH should arrive while the long transaction is suspended.
            await asyncio.sleep(self._rng.uniform(0, SPREAD_SECONDS + self._long_seconds))
        for kind in kinds:
            await asyncio.sleep(self._rng.uniform(0, SPREAD_SECONDS))
            send = (lambda _: self.read(READ, counter)) if kind == READ else partial(self._update, kind, counter)
            if not await self.request(kind, counter, None, send):
                return

    async def _update(self, kind: str, counter: str, pending: Pending) -> Value:
        if kind == WATCHED:
            return await self._update_with_watch(_keys(counter), pending)
        first, second = _keys(counter)
        delay = [("EVAL", DELAY, "0", str(self._long_seconds))] if kind == LONG else []
        replies = await self._transact([("INCR", first), *delay, ("INCR", second)])
        return replies[0], replies[-1]

    async def _update_with_watch(self, keys: Sequence[str], pending: Pending) -> Value:
        connection = await self._connect()
        # One key suffices. With both, the last write of a long transaction would hide that WATCH has missed the first.
        await self._prepare(connection, "WATCH", keys[0])
        numbers = [int(await self._prepare(connection, *_get(key)) or 0) + 1 for key in keys]
        if await self._execute(connection, list(map(_put, keys, numbers))) is None:
            pending.withdraw()
        return tuple(numbers)


class TransactionCloser(Transactions, Closer):
    """Reads every counter once more, and deletes its keys."""
