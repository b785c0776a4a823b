"""A power loss during the very first start needs no operator."""

import pytest

from elastickv.storage.data_dir import DataDirectory
from elastickv.storage.first_start import discard_unfinished_state
from elastickv.storage.state.lmdb_engine import LmdbEngine
from tests.kit.clusters.single_group import single_group

PAGE = 4096
TORN = {
    "empty": lambda data: b"",
    "a part of a page": lambda data: data[:512],
    "first page": lambda data: data[:PAGE],
    "zeros": lambda data: bytes(len(data)),
    "zeros in the first page": lambda data: bytes(PAGE) + data[PAGE : 2 * PAGE],
    "zeros in the second page": lambda data: data[:PAGE] + bytes(PAGE),
}


@pytest.mark.parametrize("torn", TORN)
async def test_a_node_starts_with_an_unfinished_database_file(tmp_path, torn):
    directory = DataDirectory.open(tmp_path, "n1")
    LmdbEngine(directory.state_dir, first_map_bytes=64 << 20).close()
    directory.close()
    file = directory.state_dir / "data.mdb"
    file.write_bytes(TORN[torn](file.read_bytes()))
    async with single_group(tmp_path) as (_, store):
        await store.execute(lambda view: view.put(b"k", b"v"))
    async with single_group(tmp_path) as (_, store):
        assert await store.execute(lambda view: view.get(b"k")) == b"v"


def test_a_damaged_file_that_has_had_data_stays(tmp_path):
    (tmp_path / "data.mdb").write_bytes(bytes(1 << 20))
    discard_unfinished_state(tmp_path)
    assert (tmp_path / "data.mdb").stat().st_size == 1 << 20
