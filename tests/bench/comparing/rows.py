"""The rows of `make bench`."""

from __future__ import annotations

from dataclasses import dataclass

from tests.bench.comparing import distance, loads
from tests.bench.comparing.loads import Load

VALKEY, DYNALITE, ETCD = "Valkey 9.1", "dynalite", "etcd 3.7"
LASTING_SECONDS = 20


@dataclass(frozen=True, slots=True)
class Stage:
    """Rows of one stage are measured alternately. The servers of other stages do not run meanwhile, because idle nodes
    need CPU time, too."""

    nodes: int
    lasting: bool
    round_trip_ms: int
    secured_or_dynamodb: bool


@dataclass(frozen=True, slots=True)
class Row:
    load: Load
    nodes: int = 5
    at_follower: bool = False
    lasting: bool = False
    """The nodes have their default flags, and flush several times during a measurement."""

    @property
    def name(self) -> str:
        parts = [self.load.name, *["lasting"] * self.lasting]
        if clients := self.load.clients:
            parts.append("1 client" if clients == 1 else f"{clients} clients")
        if self.load.round_trip_ms:
            parts.append(f"{self.load.round_trip_ms} ms")
        return ", ".join([*parts, f"{self.nodes} nodes", "follower" if self.at_follower else "leader"])

    @property
    def seconds(self) -> float:
        """How long a measurement takes. Applications need time to warm up, and distant nodes answer few requests."""
        if self.lasting:
            return LASTING_SECONDS
        return 1 if self.load.clients and not self.load.round_trip_ms else 2

    @property
    def reference(self) -> str | None:
        if self.load.round_trip_ms:
            return ETCD if self.load.etcd else None
        if self.load.dynamodb:
            return None if self.load.secured else DYNALITE  # it checks no signatures
        return VALKEY

    @property
    def stage(self) -> Stage:
        return Stage(self.nodes, self.lasting, self.load.round_trip_ms, self.load.secured or self.load.dynamodb)

    @property
    def reference_series(self) -> str:
        """The samples of a row are kept under its name, and those of its reference under this one. Only etcd has
        followers."""
        if self.reference is None:
            return ""
        return f"{self.reference} beside {self.name if self.reference == ETCD else self.name.rpartition(', ')[0]}"

    def matches(self, choice: str) -> bool:
        return {part.strip() for part in choice.split(",")} <= set(self.name.split(", "))


LASTING_SET, LASTING_PIPELINED_SET = Row(loads.SET, 3, lasting=True), Row(loads.PIPELINED_SET, 3, lasting=True)
LASTING_BULLMQ = Row(loads.BULLMQ, lasting=True)
NEAR_ROWS = (
    LASTING_SET,
    LASTING_PIPELINED_SET,
    LASTING_BULLMQ,
    Row(loads.SINGLE_SET),
    Row(loads.SINGLE_SET, at_follower=True),
    Row(loads.SET),
    Row(loads.SET, at_follower=True),
    Row(loads.SECURED_SET),
    Row(loads.SINGLE_GET),
    Row(loads.SINGLE_GET, at_follower=True),
    Row(loads.GET),
    Row(loads.GET, at_follower=True),
    Row(loads.PIPELINED_GET),
    Row(loads.SECURED_GET),
    Row(loads.SMALL_BITMAP),
    Row(loads.LARGE_BITMAP),
    Row(loads.SIDEKIQ),
    Row(loads.FILE_SYSTEM),
    Row(loads.PUT_ITEM),
    Row(loads.SECURED_PUT_ITEM),
    Row(loads.GET_ITEM),
    Row(loads.SECURED_GET_ITEM),
)
DISTANT_ROWS = (
    *(Row(distance.writes(ms), 3) for ms in (2, 40, 100)),
    *(Row(distance.reads(ms), 3, at_follower=True) for ms in (2, 40, 100)),
    Row(distance.transactions(100), 3, at_follower=True),
)
ROWS = (*NEAR_ROWS, *DISTANT_ROWS)
