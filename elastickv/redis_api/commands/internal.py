"""Commands that nodes send to each other's Redis listener (see `client.format_1`). COMMAND does not show them."""

from __future__ import annotations

import hmac
from typing import Final

from elastickv.redis_api.cluster.peers import Peers
from elastickv.redis_api.codecs.arguments import string_to_integer
from elastickv.redis_api.codecs.errors import (
    DB_OUT_OF_RANGE,
    EXEC_ABORT,
    SYNTAX,
    WRONG_PASSWORD,
    RedisError,
    unknown_command,
)
from elastickv.redis_api.codecs.replies import NO_REPLY, NULL_ARRAY, OK
from elastickv.redis_api.commands.transactions import is_dirty
from elastickv.redis_api.execution.dispatch import queue_in
from elastickv.redis_api.execution.older_follower import OlderFollower
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.execution.transaction import run_queue
from elastickv.redis_api.table.registry import Flag, Registry, Reply

INTERNAL: Final = Registry()
_NODE_FLAGS: Final = Flag.INTERNAL | Flag.NOSCRIPT | Flag.NO_MULTI | Flag.SKIP_SLOWLOG | Flag.SESSION


def _is_node(call: Call, secret: bytes) -> bool:
    """Whether the secret, and with TLS the certificate, prove that the connection comes from a node of this cluster."""
    own = call.state.node_secret
    return bool(own) and hmac.compare_digest(own, secret) and call.session.link.may_be_node()


@INTERNAL.command("elastickv.session", arity=10, flags=_NODE_FLAGS | Flag.NO_AUTH | Flag.LOCAL, group="connection")
def elastickv_session(call: Call) -> Reply:
    """node db protocol name modes user origin refusal secret

    Starts or changes the session of a forwarded client. `modes` is a sum: 1 keeps the keys that this connection
    watches, 2 is CLIENT NO-TOUCH ON. `refusal` is added to the error NOTLEADER when this node does not execute a
    command. From format 2 on, `node` is followed by a space and the address of the client: before AUTH, a command can
    have only ten words.
    """
    session = call.session
    state = call.state
    node, db, protocol, name, modes, username, origin, refusal, secret = call.argv[1:]
    node, _, address = node.partition(b" ")
    if not state.node_secret:
        raise RedisError(b"NOTLEADER unknown")  # this was the leader, and has restarted without its data
    if not _is_node(call, secret):
        raise WRONG_PASSWORD
    number = string_to_integer(db)
    if number is None or not 0 <= number < len(call.databases.numbered):
        raise DB_OUT_OF_RANGE
    if protocol not in (b"2", b"3"):
        raise SYNTAX
    if not state.store.serving:
        leader = state.leader()
        raise RedisError(b"NOTLEADER " + (leader.address.encode() if leader is not None else b"unknown"))
    session.forwarded_from = node.decode("utf-8", "replace")
    session.measured = False
    session.older_follower = OlderFollower(session.link, address or b"a client of " + node, refusal)
    flags = string_to_integer(modes) or 0
    if not flags & 1:
        session.unwatch()
    session.no_touch = bool(flags & 2)
    user = state.users.get(username)
    if user is None:
        raise WRONG_PASSWORD
    session.user = user
    session.origin = origin
    session.name = name
    session.authenticated, session.provisional = True, None
    session.link.authentication_changed()
    session.update_mode()
    call.db = call.databases.numbered[number]
    call.protocol = int(protocol)
    return OK


@INTERNAL.command("elastickv.peer", arity=3, flags=_NODE_FLAGS | Flag.NO_AUTH | Flag.LOCAL, group="connection")
def elastickv_peer(call: Call) -> Reply:
    """node secret

    Makes this connection the stream of messages of an older node (`cluster.older_nodes`).
    """
    session = call.session
    state = call.state
    if not state.node_secret:
        raise RedisError(b"NOTREADY this node does not belong to a cluster yet")
    if not _is_node(call, call.argv[2]):
        raise WRONG_PASSWORD
    node = call.argv[1].decode("utf-8", "replace")
    if node == state.facts.id:
        raise RedisError(b"SELF this is the node itself")
    session.authenticated, session.provisional = True, None
    session.link.authentication_changed()
    assert isinstance(state.pubsub.nodes, Peers)
    state.pubsub.nodes.older.accept(session, node)
    session.update_mode()
    return state.facts.id.encode()


@INTERNAL.command("elastickv.requirepass", arity=4, flags=_NODE_FLAGS | Flag.NO_AUTH, group="connection")
def elastickv_requirepass(call: Call) -> Reply:
    """node digests secret

    Applies the --redisRequirePass of an older node.
    """
    state = call.state
    node, digests, secret = call.argv[1:]
    if not _is_node(call, secret):
        raise WRONG_PASSWORD
    if not state.store.serving:
        raise RedisError(b"NOTLEADER this node is not the leader")
    state.users.require_passwords(digests, node.decode("utf-8", "replace"))
    return OK


@INTERNAL.command("elastickv.exec", arity=-1, flags=_NODE_FLAGS | Flag.RUNS_QUEUE, group="transactions")
def elastickv_exec(call: Call) -> Reply:
    """[number-of-words word ...]...

    Executes the queue of a transaction.
    """
    if not call.session.forwarded_from:
        raise unknown_command(call.argv)
    queue = queue_in(call.argv)
    if queue is None or not all(_may_be_forwarded(call, argv) for argv in queue):
        raise EXEC_ABORT
    dirty, watched = is_dirty(call), call.session.watched
    call.session.unwatch()
    return NULL_ARRAY if dirty else run_queue(call, queue, watched)


def _may_be_forwarded(call: Call, argv: list[bytes]) -> bool:
    """Whether ELASTICKV.EXEC may contain this command, given that the session is not the client's own. Followers of
    earlier releases pass on whatever a client sends in this form."""
    route = call.state.routes.get(argv)
    return route is None or route.name == "select" or not (route.is_final(argv) or route.immediate or route.internal)


@INTERNAL.command(
    "elastickv.unblock",
    arity=2,
    flags=_NODE_FLAGS | Flag.LOCAL,
    group="connection",
)
def elastickv_unblock(call: Call) -> Reply:
    """Ends a blocking command. The connection handles it while the client waits; otherwise it has no effect."""
    return NO_REPLY
