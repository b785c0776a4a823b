"""A client of one node that sends requests with a timeout and records the results.

It calls the node's store, as the APIs do. A request has failed if the error guarantees that it was not executed.
Without a response, or after the error "outcome unknown", its outcome is unknown.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from random import Random
from typing import TYPE_CHECKING, Any

from elastickv.drill.history import Pending, Value
from elastickv.errors import Fault, KvError
from elastickv.kv.views.view import View
from elastickv.raft.types import NodeId
from tests.kit.sim.violation import Violation

if TYPE_CHECKING:
    from tests.kit.sim.cluster import Cluster
    from tests.kit.sim.node import SimNode

REFUSED_SECONDS = 0.1
"""How long a client waits after a node has refused a request. Without the pause the history would be very long."""
NOTHING_DONE = frozenset(
    {
        Fault.NOT_LEADER,
        Fault.NO_QUORUM,
        Fault.OVERLOAD,
        Fault.DISK_FULL,
        Fault.TOO_LARGE,
        Fault.CONFLICT,
    }
)
Body = Callable[[View], Value]


def _operation(kind: str, key: bytes, argument: Value) -> Body:
    """Return an operation of the checker's register model as a function for the executor."""

    def get(view: View) -> Value:
        value = view.get(key)
        return None if value is None else value.decode()

    def set_(view: View) -> Value:
        view.put(key, str(argument).encode())
        return None

    def cas(view: View) -> Value:
        assert isinstance(argument, tuple)
        if get(view) != argument[0]:
            return False
        view.put(key, str(argument[1]).encode())
        return True

    def delete(view: View) -> Value:
        if view.get(key) is None:
            return False
        view.delete(key)
        return True

    return {"get": get, "set": set_, "cas": cas, "delete": delete}[kind]


class Client:
    def __init__(self, cluster: Cluster, name: str, home: NodeId, rng: Random) -> None:
        self._cluster = cluster
        self._name = name
        self.home = home
        """The node that receives the requests first. At the end of the run, clients of removed nodes change to another
        one."""
        self._rng = rng
        self._last_seen: str | None = None
        self.stopped = False

    def begin(self) -> None:
        self._think()

    def _think(self, *, refused: bool = False) -> None:
        delay = self._rng.expovariate(1.0) * self._cluster.profile.think_seconds
        if refused:
            delay += REFUSED_SECONDS
        self._cluster.world.after(delay, self._ask)

    def _ask(self) -> None:
        if self.stopped:
            return
        cluster, rng = self._cluster, self._rng
        key = f"k{rng.randrange(cluster.profile.keys)}"
        draw = rng.random()
        reads = cluster.profile.reads
        if draw < reads:
            if rng.random() < 0.5:
                self.ask("get", key, None, self.home, follower=True)
            else:
                self.ask("get", key, None, self._target())
            return
        draw = (draw - reads) / (1.0 - reads)
        value = f"v{cluster.next_command()}"
        if draw < 0.64:
            # Some values are larger than the maximum size of a log entry.
            self.ask("set", key, value * 40_000 if rng.random() < 0.02 else value, self._target())
        elif draw < 0.87:
            self.ask("cas", key, (self._last_seen, value), self._target())
        else:
            self.ask("delete", key, None, self._target())

    def _target(self) -> NodeId:
        """Return the leader according to the home node. If there is none, return the home node, which will refuse."""
        home = self._cluster.nodes[self.home]
        if home.up and home.group.replica.node.leader and self._rng.random() < 0.95:
            return home.group.replica.node.leader
        return self.home

    def ask(self, kind: str, key: str, argument: Value, target: NodeId, *, follower: bool = False) -> None:
        cluster, rng = self._cluster, self._rng
        pending = cluster.recorder.invoke(self._name, kind, key, argument)
        node = cluster.nodes.get(target)
        if node is None or (target != self.home and cluster.network.is_cut(self.home, target)):
            cluster.world.after(0.01, lambda: self._finish(pending, "fail", None))
            return
        body = _operation(kind, b"E" + key.encode(), argument)

        def arrive() -> None:
            if not node.running:
                self._finish(pending, "fail", None)
                return
            serve = self._read_here if follower else self._execute
            node.loop.create_task(self._serve(pending, serve, node, body))

        cluster.world.after(rng.random() * cluster.profile.delay_seconds, arrive)
        cluster.world.after(cluster.profile.request_seconds + 1.0, lambda: self._finish(pending, "unknown", None))

    async def _execute(self, node: SimNode, body: Body) -> Value:
        return await node.store.execute(body)

    async def _read_here(self, node: SimNode, body: Body) -> Value:
        """Execute a read on a follower, without forwarding it."""
        await node.store.read_barrier()
        if node.store.serving:
            return await node.store.execute(body)
        value = body(node.group.replica.view)
        node.group.replica.view.dependency = None
        return value

    async def _serve(
        self, pending: Pending, work: Callable[[SimNode, Body], Coroutine[Any, Any, Value]], node: SimNode, body: Body
    ) -> None:
        result: Value = None
        try:
            result = await work(node, body)
            outcome = "ok"
        except KvError as error:
            outcome = "fail" if error.fault in NOTHING_DONE else "unknown"
            if error.fault is Fault.DISK_FULL and pending.kind == "delete":
                self._check_full(node)
            self._cluster.note(self._name, "refused", error)
        delay = self._rng.random() * self._cluster.profile.delay_seconds
        self._cluster.world.after(delay, lambda: self._finish(pending, outcome, result))

    def _check_full(self, node: SimNode) -> None:
        """Check that a deletion was only refused because the disk was completely full."""
        since = node.scarce_since
        if since and self._cluster.world.now - since > 1.0 and since > node.refused_at + 5.0:
            self._cluster.world.fail(Violation(f"{node.id} refuses to delete, so its disk can never be emptied"))

    def _finish(self, pending: Pending, outcome: str, result: Value) -> None:
        if not pending.open:
            return
        match outcome:
            case "ok":
                self._cluster.acknowledged += 1
                if pending.kind == "get":
                    self._last_seen = result if isinstance(result, str) else None
                pending.ok(result)
            case "fail":
                pending.fail()
            case _:
                pending.unknown()
        if not self.stopped:
            self._think(refused=outcome == "fail")
