"""Calculates what a majority has reached or voted.

In a joint configuration (thesis 4.3), a decision needs a majority of the incoming and of the outgoing voters. When the
configuration is not joint, there are no outgoing voters; an empty set agrees to everything.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from enum import Enum
from typing import Final

from elastickv.raft.types import NodeId

UNBOUNDED: Final = 1 << 63
"""The result for an empty set of voters. It is higher than any index."""


class VoteResult(Enum):
    PENDING = "pending"
    LOST = "lost"
    WON = "won"


def majority_agreed(voters: Collection[NodeId], value: Callable[[NodeId], int]) -> int:
    """Return the largest number that a majority of `voters` has reached."""
    count = len(voters)
    if count == 0:
        return UNBOUNDED
    # In ascending order, count // 2 + 1 voters have at least the value at position (count - 1) // 2.
    return sorted(map(value, voters))[(count - 1) // 2]


def joint_agreed(incoming: Collection[NodeId], outgoing: Collection[NodeId], value: Callable[[NodeId], int]) -> int:
    """Return the largest number that a majority of both sets has reached."""
    agreed = majority_agreed(incoming, value)
    return min(agreed, majority_agreed(outgoing, value)) if outgoing else agreed


def majority_vote(voters: Collection[NodeId], votes: Mapping[NodeId, bool]) -> VoteResult:
    """Return the result of an election. It is LOST as soon as a majority has become impossible."""
    if not voters:
        return VoteResult.WON
    needed = len(voters) // 2 + 1
    granted = sum(1 for voter in voters if votes.get(voter) is True)
    refused = sum(1 for voter in voters if votes.get(voter) is False)
    if granted >= needed:
        return VoteResult.WON
    return VoteResult.LOST if len(voters) - refused < needed else VoteResult.PENDING


def joint_vote(incoming: Collection[NodeId], outgoing: Collection[NodeId], votes: Mapping[NodeId, bool]) -> VoteResult:
    """Return the result of an election in a joint configuration, which both sets of voters must win."""
    results = {majority_vote(incoming, votes), majority_vote(outgoing, votes)}
    if VoteResult.LOST in results:
        return VoteResult.LOST
    return VoteResult.PENDING if VoteResult.PENDING in results else VoteResult.WON
