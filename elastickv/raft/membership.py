"""Applies membership changes to the state of the node. `confchange` computes the new configuration."""

from __future__ import annotations

from elastickv.raft import confchange, replication
from elastickv.raft.core import Core
from elastickv.raft.log import InvariantViolated
from elastickv.raft.types import NO_NODE, ConfChange, ConfState, Role


def validate(core: Core, change: ConfChange) -> None:
    """Raise ValueError when `change` does not fit the current configuration."""
    confchange.changed(core.tracker.config, change)


def apply(core: Core, change: ConfChange) -> ConfState:
    """Apply the change of a CONFIG entry. Raises ValueError, on all nodes, and changes nothing when it does not fit."""
    index = core.unapplied_configs.popleft() if core.unapplied_configs else 0
    if 0 < index <= core.config_index:  # previewed, or contained in a snapshot that was installed meanwhile
        return core.previewed_configs.pop(index, core.conf_state)
    return _adopt(core, index, change)


def apply_previewed(core: Core, index: int, change: ConfChange) -> ConfState:
    """Like `apply`, for an entry that still waits for the state machine. `apply` later returns the same result."""
    try:
        return _adopt(core, index, change)
    finally:
        core.config_index, core.previewed_configs[index] = index, core.conf_state


def _adopt(core: Core, index: int, change: ConfChange) -> ConfState:
    if index > 1 and not core.tracker.config.voters:
        # The result would contain only the members of this change, and they could elect a second leader.
        raise InvariantViolated(
            f"there is no configuration before the change at index {index}: a log must begin with the initial "
            "configuration, in its first entry or in a snapshot before it"
        )
    config = confchange.changed(core.tracker.config, change)
    if core.role is Role.LEADER:
        # Tell removed members that the change is committed. After this, the leader sends them nothing any more.
        replication.send_commits(core)
    core.adopt_config(config)
    core.config_index = max(core.config_index, index)
    if core.role is Role.LEADER:
        _continue_as_leader(core)
    return core.conf_state


def _continue_as_leader(core: Core) -> None:
    tracker = core.tracker
    if not tracker.is_voter(core.id):
        # The leader itself was removed or demoted, so it steps down (thesis 4.2.2).
        core.become_follower(core.term, NO_NODE)
        return
    # A smaller quorum may already have more entries. New members get their first append.
    replication.maybe_commit(core)
    for node, progress in tracker.peers:
        replication.send_append(core, node, progress, allow_empty=False)
    if core.transferee and not tracker.is_voter(core.transferee):
        core.transferee = NO_NODE
