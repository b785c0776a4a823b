"""The first log entry of a cluster has its members and its first records."""

import pytest

from elastickv.formats import Since
from elastickv.kv.replication.state_machine import merge_entries
from elastickv.kv.views.layers import Layer
from elastickv.raft.types import Member
from elastickv.runtime.members.bootstrap import initial_log
from elastickv.storage.codec import decode_conf_change

RECORDS = {b"mkey": b"\xff value"}


@pytest.mark.parametrize(("version", "records"), [(Since.FIRST_RECORDS, RECORDS), (Since.FIRST_RECORDS - 1, {})])
def test_it_has_records_only_if_all_members_would_apply_them(version, records):
    entry, _ = initial_log([Member("n1", "a:1")], version, tuple(RECORDS.items()))
    layer = Layer()
    merge_entries(layer, [entry])
    assert layer.puts == records
    assert [step.node for step in decode_conf_change(entry.data).steps] == ["n1"]
