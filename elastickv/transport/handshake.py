"""The handshake at the beginning of every stream: both nodes check each other, and prove that they are in one cluster.

    caller                                              callee
    its Hello, the callee's node ID, a random number  ->
                                                      <-  its Hello, a random number
    a proof, or the cluster secret                    ->
                                                      <-  a proof

A proof is an HMAC-SHA256 of the first two packets with the cluster secret. So the secret is not sent to nodes that have
it, and a proof is only valid on its stream. Only a new node receives the secret, from a member that has connected to
the address in the configuration (docs/decisions/0144).

Each node can send a Refusal instead of any of these packets. The identity of a peer is only used after its proof. The
exception are peers that cannot prove anything, because they are new or belong to another cluster.

`call` and `answer` do no I/O: each is a generator that yields the packets to send and receives the answers.
"""

from __future__ import annotations

import hashlib
import hmac
import secrets
from collections.abc import Callable, Generator
from dataclasses import dataclass

from elastickv.raft.types import NodeId
from elastickv.transport import wire
from elastickv.transport.base import UNPROVEN, WRONG_NODE, Hello, Inbox, Refusal
from elastickv.transport.packets import MAX_PACKET_BYTES, PacketStream


@dataclass(frozen=True, slots=True)
class Outcome:
    last: bytes
    """The last packet to send; empty when there is none."""
    peer: Hello | None
    """The identity of the other node; None when one node has refused the other."""


Steps = Generator[bytes, bytes, Outcome]
"""Yields the next packet to send, or an empty one to only receive, and is sent the next received packet."""


async def shake_hands(stream: PacketStream, steps: Steps) -> Hello | None:
    """Do the handshake. Return the identity of the other node, or None when one node has refused the other."""
    try:
        packet = next(steps)
        while True:
            if packet:
                await stream.write(packet)
            received = await stream.read()
            if received is None:
                raise wire.WireError("the connection ended during the handshake")
            packet = steps.send(received)
    except StopIteration as stop:
        outcome: Outcome = stop.value
    if outcome.peer is not None:
        stream.max_packet_bytes = MAX_PACKET_BYTES
    if outcome.last:
        await stream.write(outcome.last)
        if outcome.peer is None:
            await stream.finish()
    return outcome.peer


IsNode = Callable[[NodeId], bool]
"""Returns whether the peer's certificate belongs to the node with this ID. Always true without TLS."""


def call(inbox: Inbox, callee: NodeId, is_node: IsNode = lambda _: True, joined_instance: str = "") -> Steps:
    """The handshake of the node that has connected to the member `callee`. `joined_instance` is the instance ID with
    which the callee has proved before that it has the secret. Whoever asks for it with that ID is an impostor."""
    own, secret = inbox.hello(), inbox.cluster_secret()
    opening = wire.write_hello(own, callee, secrets.token_bytes(32))
    answer = yield opening
    found = wire.read_opening(answer)
    if isinstance(found, Refusal):
        inbox.peer_refused_us(callee, found)
        return Outcome(b"", None)
    peer = found.hello
    refusal = None
    if peer.node_id != callee:
        refusal = Refusal(WRONG_NODE, f"expected {callee}, but {peer.node_id} answered")
    elif not is_node(callee):
        refusal = _foreign_certificate(peer)
    else:
        inbox.peer_answered(peer)
    can_prove = peer.cluster_id == own.cluster_id
    if refusal is None and not can_prove:
        refusal = inbox.check_peer(peer, calling=True)
    if refusal is not None:
        return Outcome(wire.write_refusal(refusal), None)
    if secret and peer.fresh and not peer.cluster_id and not (joined_instance and peer.instance == joined_instance):
        reply = wire.write_secret(secret)
    else:
        reply = wire.write_proof(_proof(secret, b"caller", opening, answer))
    credentials = wire.read_credentials((yield reply))
    if isinstance(credentials, Refusal):
        inbox.peer_refused_us(callee, credentials)
        return Outcome(b"", None)
    if not hmac.compare_digest(credentials.proof, _proof(secret, b"callee", opening, answer)):
        refusal = _unproven(peer, own)
    elif can_prove:
        refusal = inbox.check_peer(peer, calling=True)
    return Outcome(b"", peer) if refusal is None else Outcome(wire.write_refusal(refusal), None)


def answer(inbox: Inbox, own_id: NodeId, is_node: IsNode = lambda _: True) -> Steps:  # noqa: C901
    """The handshake of the node that another one has connected to."""
    opening = yield b""
    found = wire.read_opening(opening)
    if isinstance(found, Refusal):
        raise wire.WireError("the stream begins with a refusal")
    peer, own = found.hello, inbox.hello()
    is_stranger = own.cluster_id and peer.cluster_id and own.cluster_id != peer.cluster_id
    if is_stranger:
        inbox.stranger_called(peer)
    refusal = None
    if found.callee != own_id:
        refusal = Refusal(WRONG_NODE, f"{peer.node_id} expected {found.callee}, but this is {own_id}")
    elif peer.node_id == own_id:
        refusal = Refusal(WRONG_NODE, f"{peer.address} has the same node ID as this node, {own_id}")
    elif not is_node(peer.node_id):
        refusal = _foreign_certificate(peer)
    elif is_stranger:
        refusal = inbox.check_peer(peer, calling=False)
    if refusal is not None:
        return Outcome(wire.write_refusal(refusal), None)
    introduction = wire.write_hello(own, nonce=secrets.token_bytes(32))
    credentials = wire.read_credentials((yield introduction))
    secret = inbox.cluster_secret()  # another member may have sent it in the meantime
    if isinstance(credentials, Refusal):
        if not secret:
            inbox.peer_refused_us(peer.node_id, credentials)
        return Outcome(b"", None)
    joins = bool(credentials.secret and peer.cluster_id and not secret and own.fresh)
    if joins:
        secret = credentials.secret
    if credentials.secret:
        known = hmac.compare_digest(credentials.secret, secret)
    else:
        known = hmac.compare_digest(credentials.proof, _proof(secret, b"caller", opening, introduction))
    refusal = inbox.check_peer(peer, calling=False) if secret and known else _unproven(peer, own)
    if refusal is not None:
        return Outcome(wire.write_refusal(refusal), None)
    if joins:
        inbox.join_cluster(peer.cluster_id, secret)
    return Outcome(wire.write_proof(_proof(secret, b"callee", opening, introduction)), peer)


def _proof(secret: bytes, role: bytes, opening: bytes, answer: bytes) -> bytes:
    packets = hashlib.sha256(opening).digest() + hashlib.sha256(answer).digest()
    return hmac.digest(secret, role + packets, "sha256")


def _foreign_certificate(peer: Hello) -> Refusal:
    return Refusal(UNPROVEN, f"the certificate of {peer.node_id} at {peer.address} is not that of this node")


def _unproven(peer: Hello, own: Hello) -> Refusal:
    return Refusal(
        UNPROVEN,
        f"node {peer.node_id} at {peer.address} does not know the secret of cluster {own.cluster_id or '(none)'}",
    )
