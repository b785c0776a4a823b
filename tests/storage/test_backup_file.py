"""The format of backups: every damage and every missing part is detected."""

import io
from unittest.mock import Mock

import pytest
import xxhash

from elastickv.storage.backup_file import BackupReader, End, Header, encode_end, encode_header, encode_pair
from elastickv.storage.codec import Corruption
from tests.kit.thresholds import set_thresholds

HEADER = Header(format_version=1, release="0.1.0", cluster_id="c", index=7, term=3, unix_ms=1000)
PAIRS = [(b"a", b"1"), (b"b", b""), (b"c" * 511, b"\0" * 1000)]


@pytest.fixture(autouse=True, params=[1, 40, 1 << 20])
def block_bytes(request: pytest.FixtureRequest) -> int:
    set_thresholds(backup_block_bytes=request.param)
    return request.param


def backup(pairs: list[tuple[bytes, bytes]] | None = None) -> bytes:
    body = b"".join(encode_pair(key, value) for key, value in (PAIRS if pairs is None else pairs))
    end = End(len(PAIRS if pairs is None else pairs), xxhash.xxh3_128_hexdigest(body))
    return encode_header(HEADER) + body + encode_end(HEADER, end)


def read(data: bytes) -> list[tuple[bytes, bytes]]:
    return list(BackupReader(io.BytesIO(data), "file").pairs())


@pytest.mark.parametrize("pairs", [PAIRS, []])
def test_a_backup_is_read_as_it_was_written(pairs: list[tuple[bytes, bytes]]) -> None:
    reader = BackupReader(io.BytesIO(backup(pairs)), "file")
    assert reader.header == HEADER
    assert list(reader.pairs()) == pairs
    assert reader.end is not None
    assert reader.end.keys == len(pairs)


def test_every_change_of_a_byte_is_detected() -> None:
    data = backup()
    for at in range(len(data)):
        damaged = bytearray(data)
        damaged[at] ^= 1
        with pytest.raises(Corruption, match="file"):
            read(bytes(damaged))


def test_every_missing_end_is_detected() -> None:
    data = backup()
    for size in range(len(data)):
        with pytest.raises(Corruption, match="file"):
            read(data[:size])
    with pytest.raises(Corruption, match="damaged"):
        read(data + b"\0")


def test_another_file_is_refused() -> None:
    with pytest.raises(Corruption, match="file is not a backup of Elastickv"):
        read(b"REDIS0011" + bytes(100))


def test_a_backup_is_checked_in_blocks(block_bytes: int) -> None:
    data = backup([(b"%04d" % number, b"value") for number in range(1000)])
    source = Mock(wraps=io.BytesIO(data))
    reader = BackupReader(source, "file")
    reader.check()
    assert (reader.end.keys, reader.read_bytes) == (1000, len(data))
    assert source.read.call_count <= len(data) // block_bytes + 5


def test_a_key_that_no_node_can_store_is_damage() -> None:
    with pytest.raises(Corruption, match="damaged"):
        read(backup([(b"k" * 512, b"")]))
