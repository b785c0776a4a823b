"""Large frames arrive whole, and do not delay the frames of other requests."""

import pytest

from elastickv.relay.frames import ANSWER, PIECE, SIGNAL, Link, decode
from elastickv.thresholds import THRESHOLDS
from tests.kit.compiled import IS_COMPILED
from tests.kit.eventually import turns

# A compiled Link accepts only a real PacketStream. CI runs these tests uncompiled.
pytestmark = pytest.mark.skipif(IS_COMPILED, reason="compiled code does not accept mocks")


class Stream:
    def __init__(self):
        self.is_writable = True
        self.packets = []

    def send(self, packet):
        self.packets.append(decode(packet))


def whole_frames(link, packets):
    found = []
    for packet in packets:
        for kind, request, head, body in zip(packet.kinds, packet.ids, packet.heads, packet.bodies, strict=True):
            if kind == PIECE:
                link.keep_piece(request, body)
            else:
                found.append((kind, request, head, b"".join(link.whole_body(request, body))))
    return found


async def test_small_frames_overtake_large_ones_of_other_requests_only():
    stream = Stream()
    link = Link(stream, int)
    large, larger = (
        bytes(range(256)) * (THRESHOLDS.relay_piece_bytes // 100),
        [b"a" * THRESHOLDS.relay_piece_bytes * 20, b"", b"b"],
    )
    link.send_parts(ANSWER, 1, b"larger", larger)
    link.send(ANSWER, 2, b"large", large)
    link.send(SIGNAL, 1, b"later", b"")
    link.send(ANSWER, 3, b"small", b"x")
    await turns(20)
    assert whole_frames(link, stream.packets) == [
        (ANSWER, 3, b"small", b"x"),
        (ANSWER, 2, b"large", large),
        (ANSWER, 1, b"larger", b"".join(larger)),
        (SIGNAL, 1, b"later", b""),
    ]
    assert (
        max(sum(map(len, packet.bodies)) for packet in stream.packets)
        <= (THRESHOLDS.relay_pieces + 1) * THRESHOLDS.relay_piece_bytes
    )
    assert [packet.behind for packet in stream.packets] == [True] * (len(stream.packets) - 1) + [False]


async def test_pieces_wait_for_the_network():
    stream = Stream()
    stream.is_writable = False
    link = Link(stream, int)
    link.send(ANSWER, 1, b"", b"a" * THRESHOLDS.relay_piece_bytes * 2)
    link.send(ANSWER, 2, b"", b"x")
    await turns(5)
    assert [packet.ids for packet in stream.packets] == [[2]]
    stream.is_writable = True
    link.flush_soon()
    await turns(5)
    assert [request for _, request, _, _ in whole_frames(link, stream.packets)] == [2, 1]
