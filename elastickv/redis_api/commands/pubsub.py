"""Pub/Sub commands. The client's own node keeps its subscriptions; messages reach the subscribers of all nodes, and
PUBSUB counts them all (see `pubsub` and `peers`)."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from typing import Final

from elastickv.marks import reached
from elastickv.redis_api.codecs import glob
from elastickv.redis_api.codecs.errors import RedisError, subcommand_syntax
from elastickv.redis_api.codecs.replies import Push, Raw, encode
from elastickv.redis_api.commands.help import container
from elastickv.redis_api.execution.session import AsyncReply, Call, Session
from elastickv.redis_api.messages.pubsub import Kind
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import ALL_KEYS, COMMANDS, ONE_KEY, Flag, Handler, Reply
from elastickv.thresholds import THRESHOLDS

command = partial(COMMANDS.command, group="pubsub")

_LISTEN: Final = (
    Flag.PUBSUB | Flag.NOSCRIPT | Flag.LOADING | Flag.STALE | Flag.LOCAL | Flag.SESSION | Flag.WHILE_SUBSCRIBED
)
_PUBLISH: Final = Flag.PUBSUB | Flag.LOADING | Flag.STALE | Flag.FAST | Flag.MAY_REPLICATE | Flag.LOCAL
_LOOK: Final = Flag.PUBSUB | Flag.LOADING | Flag.STALE | Flag.LOCAL

_Step = Callable[[list[bytes]], bytes]
"""Changes some subscriptions, and returns their confirmations."""


def _confirmation(session: Session, what: bytes, kind: Kind, name: bytes | None) -> bytes:
    return encode(Push([what, name, session.subscriptions.count(kind)]), session.call.protocol)


def _refuse_if_cut_off(call: Call) -> None:
    if reason := call.state.pubsub.nodes.refusal:
        raise RedisError(b"CLUSTERDOWN " + reason.encode())


def _subscribe(call: Call, what: bytes, kind: Kind) -> Reply:
    _refuse_if_cut_off(call)
    session, names = call.session, call.argv[1:]
    subscribe = partial(_add, session, what, kind)
    first = subscribe(names if session.in_exec else names[: THRESHOLDS.step_subscriptions])
    if session.in_exec or not (call.state.pubsub.nodes.reachable or len(names) > THRESHOLDS.step_subscriptions):
        return Raw(first)
    session.held_pushes = []
    return AsyncReply(_confirm(session, first, subscribe, names[THRESHOLDS.step_subscriptions :]))


def _add(session: Session, what: bytes, kind: Kind, names: list[bytes]) -> bytes:
    pubsub = session.state.pubsub
    session.reserve(pubsub.bytes_for(kind, names))
    parts = []
    for name in names:
        pubsub.subscribe(session, kind, name)
        parts.append(_confirmation(session, what, kind, name))
    session.update_mode()
    return b"".join(parts)


async def _confirm(session: Session, first: bytes, subscribe: _Step, rest: list[bytes]) -> Reply:
    """Confirm the subscriptions once the other nodes know them, followed by the messages received meanwhile."""
    try:
        others = await _in_steps(session, subscribe, rest)
        await session.state.pubsub.nodes.informed()
    finally:
        held, session.held_pushes = session.held_pushes or [], None
    return Raw(b"".join([first, others.encoded, *held]))


async def _in_steps(session: Session, step: _Step, names: list[bytes]) -> Raw:
    parts = []
    for start in range(0, len(names), THRESHOLDS.step_subscriptions):
        reached("a client changes its subscriptions in steps")
        await asyncio.sleep(0)
        if session.id not in session.clients:
            break
        parts.append(step(names[start : start + THRESHOLDS.step_subscriptions]))
    return Raw(b"".join(parts))


def _unsubscribe(call: Call, what: bytes, kind: Kind) -> Reply:
    session = call.session
    names: list[bytes] = call.argv[1:] or list(session.subscriptions.names[kind])
    if not names:
        return Raw(_confirmation(session, what, kind, None))
    unsubscribe = partial(_remove, session, what, kind)
    if session.in_exec or len(names) <= THRESHOLDS.step_subscriptions:
        return Raw(unsubscribe(names))
    return AsyncReply(_in_steps(session, unsubscribe, names))


def _remove(session: Session, what: bytes, kind: Kind, names: list[bytes]) -> bytes:
    parts = []
    for name in names:
        session.state.pubsub.unsubscribe(session, kind, name)
        parts.append(_confirmation(session, what, kind, name))
    session.update_mode()
    return b"".join(parts)


@manual("""
    SUBSCRIBE channel...
    Listens for messages published to channels.
    since: 2.0.0, complexity: O(N) where N is the number of channels to subscribe to.
    example: SUBSCRIBE c{i}
    many: SUBSCRIBE [c{j}]
""")
@command("subscribe", arity=-2, flags=_LISTEN, channels=ALL_KEYS)
def subscribe(call: Call) -> Reply:
    return _subscribe(call, b"subscribe", Kind.CHANNEL)


@manual("""
    UNSUBSCRIBE [channel...]
    Stops listening to messages posted to channels.
    since: 2.0.0, complexity: O(N) where N is the number of channels to unsubscribe.
    example: UNSUBSCRIBE c
    many: SUBSCRIBE [c{j}] => UNSUBSCRIBE [c{j}]
""")
@command("unsubscribe", arity=-1, flags=_LISTEN)
def unsubscribe(call: Call) -> Reply:
    return _unsubscribe(call, b"unsubscribe", Kind.CHANNEL)


@manual("""
    PSUBSCRIBE <pattern: pattern>...
    Listens for messages published to channels that match one or more patterns.
    since: 2.0.0, complexity: O(N) where N is the number of patterns to subscribe to.
    example: PSUBSCRIBE c{i}*
    many: PSUBSCRIBE [t:{j}:*:x]
""")
@command("psubscribe", arity=-2, flags=_LISTEN, channels=ALL_KEYS, channel_patterns=True)
def psubscribe(call: Call) -> Reply:
    for pattern in call.argv[1:]:
        glob.checked(pattern)
    return _subscribe(call, b"psubscribe", Kind.PATTERN)


@manual("""
    PUNSUBSCRIBE [pattern...]
    Stops listening to messages published to channels that match one or more patterns.
    since: 2.0.0, complexity: O(N) where N is the number of patterns to unsubscribe.
    example: PUNSUBSCRIBE c*
    many: PSUBSCRIBE [t:{j}:*:x] => PUNSUBSCRIBE [t:{j}:*:x]
""")
@command("punsubscribe", arity=-1, flags=_LISTEN)
def punsubscribe(call: Call) -> Reply:
    return _unsubscribe(call, b"punsubscribe", Kind.PATTERN)


@manual("""
    SSUBSCRIBE shardchannel...
    Listens for messages published to shard channels.
    since: 7.0.0, complexity: O(N) where N is the number of shard channels to subscribe to.
    example: SSUBSCRIBE c{i}
    many: SSUBSCRIBE [c{j}]
""")
@command("ssubscribe", arity=-2, flags=_LISTEN, keys=ALL_KEYS, key_access=("NOT_KEY",), channels=ALL_KEYS)
def ssubscribe(call: Call) -> Reply:
    """Shard channels are a separate namespace, and otherwise work as normal channels: every node serves all slots."""
    return _subscribe(call, b"ssubscribe", Kind.SHARD)


@manual("""
    SUNSUBSCRIBE [shardchannel...]
    Stops listening to messages posted to shard channels.
    since: 7.0.0, complexity: O(N) where N is the number of shard channels to unsubscribe.
    example: SUNSUBSCRIBE c
    many: SSUBSCRIBE [c{j}] => SUNSUBSCRIBE [c{j}]
""")
@command("sunsubscribe", arity=-1, flags=_LISTEN, keys=ALL_KEYS, key_access=("NOT_KEY",))
def sunsubscribe(call: Call) -> Reply:
    return _unsubscribe(call, b"sunsubscribe", Kind.SHARD)


def _publish(call: Call, kind: Kind) -> Reply:
    _refuse_if_cut_off(call)
    _, channel, message = call.argv
    state = call.state
    state.outgoing.append((kind, channel, message))
    return state.pubsub.receivers(kind, channel)


@manual("""
    PUBLISH channel message
    Posts a message to a channel.
    since: 2.0.0, complexity: O(N+M) where N is the number of clients subscribed to the receiving channel and M is the
        total number of subscribed patterns (by any client).
    example: PUBLISH c x
""")
@command("publish", arity=3, flags=_PUBLISH, channels=ONE_KEY)
def publish(call: Call) -> Reply:
    return _publish(call, Kind.CHANNEL)


@manual("""
    SPUBLISH shardchannel message
    Post a message to a shard channel.
    since: 7.0.0, complexity: O(N) where N is the number of clients subscribed to the receiving shard channel.
    example: SPUBLISH c x
""")
@command("spublish", arity=3, flags=_PUBLISH, key_access=("NOT_KEY",), channels=ONE_KEY)
def spublish(call: Call) -> Reply:
    return _publish(call, Kind.SHARD)


manual("""
    PUBSUB
    A container for Pub/Sub commands.
    since: 2.8.0, complexity: Depends on subcommand.

    PUBSUB HELP
    Returns helpful text about the different subcommands.
    since: 6.2.0, complexity: O(1)
    help:
    PUBSUB <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
    CHANNELS [<pattern>]
        Return the currently active channels matching a <pattern> (default: '*').
    NUMPAT
        Return number of subscriptions to patterns.
    NUMSUB [<channel> ...]
        Return the number of subscribers for the specified channels, excluding
        pattern subscriptions(default: no channels).
    SHARDCHANNELS [<pattern>]
        Return the currently active shard level channels matching a <pattern> (default: '*').
    SHARDNUMSUB [<shardchannel> ...]
        Return the number of subscribers for the specified shard level channel(s)
    HELP
        Print this help.
""")
container("pubsub", group="pubsub")


def _sub(name: str, arity: int) -> Callable[[Handler], Handler]:
    return command(f"pubsub|{name}", arity=arity, flags=_LOOK)


def _active(call: Call, kind: Kind) -> Reply:
    argv = call.argv
    if len(argv) > 3:
        raise subcommand_syntax(argv[0], argv[1])
    names = call.state.pubsub.counts(kind)
    if len(argv) == 2:
        return list(names)
    wanted = glob.matcher(glob.checked(argv[2]))
    return [name for name in names if wanted(name)]


def _numbers(call: Call, kind: Kind) -> Reply:
    found: list[object] = []
    for name in call.argv[2:]:
        found += (name, call.state.pubsub.count(kind, name))
    return found


@manual("""
    PUBSUB CHANNELS [pattern]
    Returns the active channels.
    since: 2.8.0, complexity: O(N) where N is the number of active channels, and assuming constant time pattern matching
        (relatively short channels and patterns)
    example: PUBSUB CHANNELS
""")
@_sub("channels", -2)
def pubsub_channels(call: Call) -> Reply:
    return _active(call, Kind.CHANNEL)


@manual("""
    PUBSUB NUMSUB [channel...]
    Returns a count of subscribers to channels.
    since: 2.8.0, complexity: O(N) for the NUMSUB subcommand, where N is the number of requested channels
    example: PUBSUB NUMSUB c
    many: PUBSUB NUMSUB [c{j}]
""")
@_sub("numsub", -2)
def pubsub_numsub(call: Call) -> Reply:
    return _numbers(call, Kind.CHANNEL)


@manual("""
    PUBSUB NUMPAT
    Returns a count of unique pattern subscriptions.
    since: 2.8.0, complexity: O(1)
    example: PUBSUB NUMPAT
""")
@_sub("numpat", 2)
def pubsub_numpat(call: Call) -> Reply:
    return call.state.pubsub.pattern_count()


@manual("""
    PUBSUB SHARDCHANNELS [pattern]
    Returns the active shard channels.
    since: 7.0.0, complexity: O(N) where N is the number of active shard channels, and assuming constant time pattern
        matching (relatively short shard channels).
    example: PUBSUB SHARDCHANNELS
""")
@_sub("shardchannels", -2)
def pubsub_shardchannels(call: Call) -> Reply:
    return _active(call, Kind.SHARD)


@manual("""
    PUBSUB SHARDNUMSUB [shardchannel...]
    Returns the count of subscribers of shard channels.
    since: 7.0.0, complexity: O(N) for the SHARDNUMSUB subcommand, where N is the number of requested shard channels
    example: PUBSUB SHARDNUMSUB c
    many: PUBSUB SHARDNUMSUB [c{j}]
""")
@_sub("shardnumsub", -2)
def pubsub_shardnumsub(call: Call) -> Reply:
    return _numbers(call, Kind.SHARD)
