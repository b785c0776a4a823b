"""Tracks the configuration, the progress of all members and the votes of an election, and calculates majorities."""

from __future__ import annotations

from collections.abc import Callable

from elastickv.raft import quorum
from elastickv.raft.confchange import Config
from elastickv.raft.inflights import Inflights
from elastickv.raft.progress import Progress
from elastickv.raft.quorum import VoteResult
from elastickv.raft.types import NodeId


class Tracker:
    __slots__ = (
        "_max_inflight_appends",
        "_max_inflight_bytes",
        "config",
        "doubtful",
        "id",
        "peers",
        "progress",
        "votes",
    )

    def __init__(self, id: NodeId, max_inflight_appends: int, max_inflight_bytes: int) -> None:
        self.id = id
        self._max_inflight_appends = max_inflight_appends
        self._max_inflight_bytes = max_inflight_bytes
        self.config = Config()
        self.progress: dict[NodeId, Progress] = {}
        """The progress of all members, including this node, sorted by ID."""
        self.peers: tuple[tuple[NodeId, Progress], ...] = ()
        """The items of `progress` without this node."""
        self.votes: dict[NodeId, bool] = {}
        self.doubtful: set[NodeId] = set()
        """Voters that have granted their vote, but may have lost log entries."""

    def adopt(self, config: Config, last_index: int) -> None:
        """Switch to another configuration. Members keep their progress, unless they have a new disk."""
        progress: dict[NodeId, Progress] = {}
        for node in sorted(config.ids):
            known = self.progress.get(node)
            if known is None or self._has_new_disk(config, node):
                # Begin with the last entry, so that there is something to send immediately.
                known = Progress(max(last_index, 1), Inflights(self._max_inflight_appends, self._max_inflight_bytes))
                # The next check-quorum must not count a new member as inactive, because it had no time to answer yet.
                known.recent_active = True
            known.learner = node in config.learners
            progress[node] = known
        self.config = config
        self.progress = progress
        self.peers = tuple((node, known) for node, known in progress.items() if node != self.id)

    def _has_new_disk(self, config: Config, node: NodeId) -> bool:
        before = self.config.members.get(node)
        return before is not None and before.instance not in ("", config.members[node].instance)

    def reset(self, last_index: int) -> None:
        """Forget the progress of all members and the votes, because the term has changed."""
        self.forget_votes()
        for progress in self.progress.values():
            progress.reset(last_index + 1)

    @property
    def voters(self) -> frozenset[NodeId]:
        """All voters; in a joint configuration, the incoming and the outgoing ones."""
        config = self.config
        return config.voters | config.outgoing if config.outgoing else config.voters

    @property
    def sole_voter(self) -> bool:
        """Whether this node is the only voter."""
        return self.voters == {self.id}

    def is_voter(self, node: NodeId) -> bool:
        return node in self.config.voters or node in self.config.outgoing

    def agreed(self, reached: Callable[[Progress], int]) -> int:
        """Return the largest number that a majority has reached, in a joint configuration of both sets of voters."""
        progress = self.progress
        return quorum.joint_agreed(self.config.voters, self.config.outgoing, lambda node: reached(progress[node]))

    def committed(self) -> int:
        """Return the last index that a majority has on disk."""
        return self.agreed(lambda progress: progress.match)

    def quorum_active(self) -> bool:
        """Report whether a majority, including this node, has been active since the last check-quorum."""
        votes = {node: node == self.id or progress.recent_active for node, progress in self.progress.items()}
        return quorum.joint_vote(self.config.voters, self.config.outgoing, votes) is VoteResult.WON

    # -- elections ------------------------------------------------------------------------------------------------

    def forget_votes(self) -> None:
        self.votes = {}
        self.doubtful = set()

    def record_vote(self, node: NodeId, granted: bool, *, doubtful: bool = False) -> None:
        """Record a vote. Only the first answer of a node counts, because messages may be repeated.

        A vote is `doubtful` when the voter has lost acknowledged entries. One of them may be committed, and the
        candidate may not have it. So such a vote only counts when all other voters have granted theirs: then no voter
        has a newer log than the candidate. The same applies to a voter without a recorded instance ID, this node
        included, because its disk may have been replaced since it acknowledged entries.
        """
        member = self.config.members.get(node)
        if granted and (doubtful or (member is not None and not member.instance)):
            self.doubtful.add(node)
        else:
            self.votes.setdefault(node, granted)

    def vote_result(self) -> VoteResult:
        votes = self.votes
        if self.doubtful and all(votes.values()) and self.voters <= votes.keys() | self.doubtful:
            votes = votes | dict.fromkeys(self.doubtful, True)
        return quorum.joint_vote(self.config.voters, self.config.outgoing, votes)
