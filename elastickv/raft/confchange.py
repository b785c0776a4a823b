"""Membership changes, as pure functions from one configuration to the next.

There are two kinds of changes (thesis chapter 4). A *simple* change adds or removes at most one voter, so that the old
and the new majority always overlap (4.1). A *joint* change can replace any number of voters: until a second step
completes it, every decision needs a majority of the old and of the new voters (4.3). As in etcd, a change takes effect
when its entry is applied, not when it is appended. The core ensures that two changes never overlap.

A voter of the old configuration that becomes a learner is in `learners_next` until the joint configuration ends,
because no node may be a voter and a learner at the same time.

All nodes apply the same changes to the same configurations, so a ValueError occurs on all of them.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import assert_never

from elastickv.raft.types import (
    ConfChange,
    ConfChangeKind,
    ConfChangeStep,
    ConfState,
    Member,
    NodeId,
    Transition,
)

_NONE: frozenset[NodeId] = frozenset()


@dataclass(frozen=True, slots=True)
class Config:
    """A configuration as sets, for calculations. `ConfState` is the same for storage and messages."""

    voters: frozenset[NodeId] = _NONE
    """The new voters while the configuration is joint."""
    outgoing: frozenset[NodeId] = _NONE
    learners: frozenset[NodeId] = _NONE
    learners_next: frozenset[NodeId] = _NONE
    auto_leave: bool = False
    members: Mapping[NodeId, Member] = field(default_factory=dict)
    format_version: int = 1

    @property
    def joint(self) -> bool:
        return bool(self.outgoing)

    @property
    def ids(self) -> frozenset[NodeId]:
        return self.voters | self.outgoing | self.learners | self.learners_next

    def check(self) -> None:
        """Raise ValueError when the sets contradict each other."""
        if both := self.learners & (self.voters | self.outgoing):
            raise ValueError(f"both learner and voter: {', '.join(sorted(both))}")
        if stray := self.learners_next - self.outgoing:
            raise ValueError(f"to become learner, yet not an outgoing voter: {', '.join(sorted(stray))}")
        if both := self.learners_next & self.voters:
            raise ValueError(f"to become learner, yet an incoming voter: {', '.join(sorted(both))}")
        if self.auto_leave and not self.joint:
            raise ValueError("automatic leave without a joint configuration")


def from_conf_state(state: ConfState) -> Config:
    config = Config(
        voters=frozenset(state.voters),
        outgoing=frozenset(state.voters_outgoing),
        learners=frozenset(state.learners),
        learners_next=frozenset(state.learners_next),
        auto_leave=state.auto_leave,
        format_version=state.format_version,
    )
    config.check()
    known = {member.id: member for member in state.members}
    return replace(config, members={node: known.get(node, Member(node)) for node in config.ids})


def to_conf_state(config: Config) -> ConfState:
    return ConfState(
        voters=tuple(sorted(config.voters)),
        learners=tuple(sorted(config.learners)),
        voters_outgoing=tuple(sorted(config.outgoing)),
        learners_next=tuple(sorted(config.learners_next)),
        auto_leave=config.auto_leave,
        members=tuple(config.members[node] for node in sorted(config.members)),
        format_version=config.format_version,
    )


def changed(config: Config, change: ConfChange) -> Config:
    """Return the configuration after `change`. Raises ValueError, with a message for the operator, if it is refused."""
    if not change.steps and not change.format_version:
        return leave_joint(config)
    if config.joint:
        raise ValueError("the configuration is joint: it has to be left before another change")
    if change.format_version:
        if change.format_version < config.format_version:
            raise ValueError(
                f"the format version cannot be lowered from {config.format_version} to {change.format_version}"
            )
        config = replace(config, format_version=change.format_version)
        if not change.steps:
            return config
    match change.transition:
        case Transition.AUTO:
            # The first configuration of a cluster can have any number of voters, because there is no older majority.
            target = _with_steps(config, change.steps)
            if not config.voters or _distance(config, target) <= 1:
                return target
            return enter_joint(config, change.steps, auto_leave=True)
        case Transition.JOINT_IMPLICIT:
            return enter_joint(config, change.steps, auto_leave=True)
        case Transition.JOINT_EXPLICIT:
            return enter_joint(config, change.steps, auto_leave=False)
        case _:
            assert_never(change.transition)


def enter_joint(config: Config, steps: Iterable[ConfChangeStep], *, auto_leave: bool) -> Config:
    if config.joint:
        raise ValueError("the configuration is joint already")
    if not config.voters:
        raise ValueError("a configuration without voters cannot become joint")
    return _with_steps(replace(config, outgoing=config.voters, auto_leave=auto_leave), steps)


def leave_joint(config: Config) -> Config:
    if not config.joint:
        raise ValueError("the configuration is not joint, there is nothing to leave")
    learners = config.learners | config.learners_next
    return _without_former_members(
        replace(config, outgoing=_NONE, learners=learners, learners_next=_NONE, auto_leave=False)
    )


def _distance(before: Config, after: Config) -> int:
    """Return how many voters differ."""
    return len(before.voters ^ after.voters)


def _with_steps(config: Config, steps: Iterable[ConfChangeStep]) -> Config:
    for step in steps:
        config = _with_step(config, step)
    if not config.voters:
        raise ValueError("the last voter cannot be removed")
    config = _without_former_members(config)
    config.check()
    return config


def _with_step(config: Config, step: ConfChangeStep) -> Config:
    node = step.node
    if not node:
        raise ValueError("a change needs a node ID")
    node_set = frozenset((node,))
    match step.kind:
        case ConfChangeKind.ADD_VOTER:
            config = replace(
                config,
                voters=config.voters | node_set,
                learners=config.learners - node_set,
                learners_next=config.learners_next - node_set,
            )
            return _described(config, step)
        case ConfChangeKind.ADD_LEARNER:
            voters = config.voters - node_set
            if node in config.outgoing:
                config = replace(config, voters=voters, learners_next=config.learners_next | node_set)
            else:
                config = replace(config, voters=voters, learners=config.learners | node_set)
            return _described(config, step)
        case ConfChangeKind.REMOVE:
            return replace(
                config,
                voters=config.voters - node_set,
                learners=config.learners - node_set,
                learners_next=config.learners_next - node_set,
            )
        case ConfChangeKind.UPDATE:
            if node not in config.ids:
                raise ValueError(f"{node} is not a member")
            return _described(config, step)
        case _:
            assert_never(step.kind)


def _described(config: Config, step: ConfChangeStep) -> Config:
    """Update the addresses and the instance ID of the member from the step."""
    known = config.members.get(step.node, Member(step.node))
    member = Member(
        step.node,
        step.address or known.address,
        step.instance or known.instance,
        known.redis_address if step.redis_address is None else step.redis_address,
        known.dynamo_address if step.dynamo_address is None else step.dynamo_address,
    )
    if member == known and step.node in config.members:
        return config
    return replace(config, members={**config.members, step.node: member})


def _without_former_members(config: Config) -> Config:
    """Remove the details of nodes that are no longer in the configuration."""
    ids = config.ids
    if config.members.keys() == ids:
        return config
    return replace(config, members={node: config.members.get(node, Member(node)) for node in ids})
