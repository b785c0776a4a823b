"""The first log entry of a cluster has its members and its first records."""

from elastickv.formats import SUPPORTED
from elastickv.kv.replication.state_machine import merge_entries
from elastickv.kv.views.layers import Layer
from elastickv.raft.types import Member
from elastickv.runtime.members.bootstrap import initial_log
from elastickv.storage.codec import decode_conf_change

RECORDS = {b"mkey": b"\xff value"}


def test_it_has_the_records_and_the_members():
    entry, _ = initial_log([Member("n1", "a:1")], SUPPORTED.newest, tuple(RECORDS.items()))
    layer = Layer()
    merge_entries(layer, [entry])
    assert layer.puts == RECORDS
    assert [step.node for step in decode_conf_change(entry.data).steps] == ["n1"]
