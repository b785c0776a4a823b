"""The rows of `make bench`."""

from __future__ import annotations

from dataclasses import dataclass

from tests.bench.comparing import loads
from tests.bench.comparing.loads import Load

VALKEY, REDIS, DYNALITE = "Valkey 9.1", "redis-server 7.0", "dynalite"


@dataclass(frozen=True, slots=True)
class Row:
    load: Load
    nodes: int = 5
    at_follower: bool = False
    beside_redis: bool = False
    """One of the goals in `report.GOALS` compares this row with redis-server 7.0."""

    @property
    def name(self) -> str:
        parts = [self.load.name]
        if clients := self.load.clients:
            parts.append("1 client" if clients == 1 else f"{clients} clients")
        return ", ".join([*parts, f"{self.nodes} nodes", "follower" if self.at_follower else "leader"])

    @property
    def reference(self) -> str | None:
        """Dynalite checks no signatures."""
        return VALKEY if not self.load.dynamodb else None if self.load.secured else DYNALITE

    @property
    def stage(self) -> tuple[int, bool]:
        """Rows of one stage are measured alternately. The servers of other stages do not run meanwhile, because idle
        nodes need CPU time, too."""
        return self.nodes, self.load.secured or self.load.dynamodb

    def series(self, reference: str | None = None) -> str:
        """The name under which the samples of this row are kept, or those of a reference for its load."""
        if reference is None:
            return self.name
        return f"{reference} beside {self.name.rpartition(', ')[0]}"

    def matches(self, choice: str) -> bool:
        return {part.strip() for part in choice.split(",")} <= set(self.name.split(", "))


ROWS = (
    Row(loads.SINGLE_SET, beside_redis=True),
    Row(loads.SINGLE_SET, at_follower=True),
    Row(loads.SINGLE_SET, 3),
    Row(loads.SET),
    Row(loads.SET, at_follower=True),
    Row(loads.SET, 3, beside_redis=True),
    Row(loads.PIPELINED_SET, 3, beside_redis=True),
    Row(loads.SECURED_SET),
    Row(loads.SINGLE_GET),
    Row(loads.SINGLE_GET, at_follower=True),
    Row(loads.GET),
    Row(loads.GET, at_follower=True),
    Row(loads.GET, 3, beside_redis=True),
    Row(loads.PIPELINED_GET, 3, beside_redis=True),
    Row(loads.SECURED_GET),
    Row(loads.SMALL_BITMAP),
    Row(loads.LARGE_BITMAP),
    Row(loads.BULLMQ),
    Row(loads.SIDEKIQ),
    Row(loads.SIDEKIQ, at_follower=True),
    Row(loads.FILE_SYSTEM),
    Row(loads.PUT_ITEM),
    Row(loads.SECURED_PUT_ITEM),
    Row(loads.GET_ITEM),
    Row(loads.SECURED_GET_ITEM),
)
