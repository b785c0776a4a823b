"""The unfinished calls of a gRPC client are counted from the frames of its connection."""

import pytest

from elastickv.transport.open_streams import CALL_BYTES, OpenStreams

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RST_STREAM, SETTINGS, END_STREAM = 0, 1, 3, 4, 1


def frame(kind, stream, size=4, flags=0):
    return size.to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + b"\1" * size


@pytest.mark.parametrize("step", [1, 7, 100_000])
def test_a_call_counts_until_the_server_has_ended_it_or_the_client_resets_it(step):
    streams = OpenStreams()

    def feed(direction, data):
        for at in range(0, len(data), step):
            direction(data[at : at + step])
        return streams.size

    calls = frame(HEADERS, 1) + frame(DATA, 1, 1000, END_STREAM) + frame(HEADERS, 3) + frame(DATA, 3, 20)
    assert feed(streams.from_client, PREFACE + frame(SETTINGS, 0, 6) + calls) == 2 * CALL_BYTES + 1020
    assert (
        feed(streams.from_server, frame(SETTINGS, 0, 0, 1) + frame(HEADERS, 1) + frame(DATA, 1))
        == 2 * CALL_BYTES + 1020
    )
    assert feed(streams.from_server, frame(HEADERS, 1, flags=END_STREAM)) == CALL_BYTES + 20
    assert feed(streams.from_client, frame(DATA, 1, 50) + frame(HEADERS, 1) + frame(RST_STREAM, 3)) == 0
