from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from elastickv.pb import peer_pb2
from elastickv.raft.types import ConfState, Entry, EntryKind, Kind, Member, Message, SnapshotMeta
from elastickv.transport import wire
from elastickv.transport.base import Hello, Refusal
from elastickv.transport.wire import WireError

HELLO = Hello("cluster", "n1", "instance", "host:1", "1.0", True, 7, "host:2", "host:3")

numbers = st.integers(0, 2**63)
names = st.text(min_size=1, max_size=5)
several = st.lists(names, max_size=3).map(tuple)
conf_states = st.builds(
    ConfState,
    several,
    several,
    several,
    several,
    st.booleans(),
    st.lists(st.builds(Member, names, names, names, names, names)).map(tuple),
)


@st.composite
def messages(draw: st.DrawFn) -> Message:
    index = draw(numbers)
    term = draw(st.integers(1, 2**40))
    entries = []
    for position in range(draw(st.integers(0, 4))):
        term += draw(st.integers(0, 2))
        entries.append(Entry(term, index + 1 + position, draw(st.binary()), draw(st.sampled_from(EntryKind))))
    return Message(
        draw(st.sampled_from(Kind)),
        "n2",
        "n1",
        draw(numbers),
        draw(numbers),
        index,
        tuple(entries),
        draw(numbers),
        draw(st.booleans()),
        draw(numbers),
        draw(st.none() | st.builds(SnapshotMeta, numbers, numbers, conf_states)),
        draw(st.binary()),
        draw(numbers),
    )


@given(st.lists(messages(), max_size=4))
def test_what_is_written_is_read_and_is_plain_protobuf(batch: list[Message]) -> None:
    packet = wire.write_messages(batch)
    assert wire.read_messages(packet, "n1", "n2") == batch
    parsed = peer_pb2.Packet.FromString(packet)
    data = b"".join(entry.data for message in batch for entry in message.entries)
    assert (parsed.data, parsed.data_bytes) == (data, len(data))
    assert [message.index for message in parsed.messages] == [message.index for message in batch]
    assert wire.read_messages(parsed.SerializeToString(), "n1", "n2") == batch


@given(st.lists(messages(), min_size=1, max_size=2), st.data())
def test_a_truncated_packet_contains_no_valid_entries(batch: list[Message], data: st.DataObject) -> None:
    packet = wire.write_messages(batch)
    cut = packet[: data.draw(st.integers(0, len(packet) - 1))]
    try:
        received = wire.read_messages(cut, "n1", "n2")
    except WireError:
        return
    assert isinstance(received, list)
    assert not any(entry.data for message in received for entry in message.entries)


def test_a_packet_without_its_last_message_is_invalid() -> None:
    """Such a packet is as long as a valid one, but other bytes are where the data of its entries should be."""
    append = Message(Kind.APPEND, "n2", "n1", entries=(Entry(1, 1, b"data of an entry"),))
    heartbeat = Message(Kind.HEARTBEAT, "n2", "n1", term=1)
    missing = len(wire.write_messages([append, heartbeat])) - len(wire.write_messages([append]))
    with pytest.raises(WireError, match="does not end with its data"):
        wire.read_messages(wire.write_messages([append, heartbeat])[:-missing], "n1", "n2")


@given(st.binary(max_size=60))
def test_invalid_data_is_a_wire_error(invalid: bytes) -> None:
    for read in (lambda packet: wire.read_messages(packet, "a", "b"), wire.read_opening, wire.read_snapshot):
        try:
            read(invalid)
        except WireError:
            pass


def test_a_message_of_a_later_version_is_skipped() -> None:
    known = Message(Kind.APPEND, "n2", "n1", index=3, entries=(Entry(1, 4, b"known"),))
    packet = peer_pb2.Packet.FromString(wire.write_messages([known, known, known]))
    packet.messages[1].kind = 999
    assert wire.read_messages(packet.SerializeToString(), "n1", "n2") == [known, known]


def test_an_entry_of_a_later_version_is_not_skipped() -> None:
    append = Message(Kind.APPEND, "n2", "n1", entries=(Entry(1, 1, b"data"),))
    packet = peer_pb2.Packet.FromString(wire.write_messages([append]))
    packet.messages[0].entry_kinds.append(77)
    with pytest.raises(WireError):
        wire.read_messages(packet.SerializeToString(), "n1", "n2")


def test_entries_with_a_gap_are_not_written() -> None:
    with pytest.raises(ValueError, match="follow its index"):
        wire.write_messages([Message(Kind.APPEND, "n2", "n1", index=1, entries=(Entry(1, 3),))])


def test_handshake_packets() -> None:
    assert wire.read_opening(wire.write_hello(HELLO, "n2")) == wire.Opening(HELLO, "n2")
    assert wire.read_opening(wire.write_refusal(Refusal("code", "why"))) == Refusal("code", "why")
    assert wire.read_messages(wire.write_refusal(Refusal("code", "why")), "n1", "n2") == Refusal("code", "why")
    assert wire.read_probe_answer(wire.write_probe_answer(HELLO)) == HELLO
    with pytest.raises(WireError):
        wire.read_opening(wire.write_messages([Message(Kind.VOTE, "n2", "n1")]))
    with pytest.raises(WireError):
        wire.read_probe_answer(b"")


def test_snapshot_packets() -> None:
    meta = SnapshotMeta(9, 2, ConfState(("n1",)))
    message = Message(Kind.SNAPSHOT, "n2", "n1", term=3, snapshot=meta)
    files = (wire.FileInfo("data", 2**40, b"d" * 16), wire.FileInfo("empty", 0, b"e" * 16))
    begin = wire.SnapshotBegin(message, files)
    assert wire.read_snapshot(wire.write_snapshot_begin(message, files), "n1", "n2") == begin
    resume = wire.SnapshotResume((5, 0))
    assert wire.read_snapshot(wire.write_snapshot_resume(resume)) == resume
    for end in (wire.SnapshotEnd(True), wire.SnapshotEnd(False, "code", "why", retry=True)):
        assert wire.read_snapshot(wire.write_snapshot_end(end)) == end
    chunk = wire.read_snapshot(wire.write_snapshot_chunk(1, 2**40, 2**64 - 1, b"data"))
    assert isinstance(chunk, wire.SnapshotChunk)
    assert (chunk.file, chunk.offset, chunk.checksum, bytes(chunk.data)) == (1, 2**40, 2**64 - 1, b"data")
