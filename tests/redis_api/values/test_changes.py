"""`Database.changed` sees every change of a key."""

import pytest

from elastickv.kv.keyspace import REDIS, prefix_end
from elastickv.redis_api.table.registry import Flag
from elastickv.redis_api.values.database import FIRST_FREE_GENERATION
from elastickv.redis_api.values.indexing import Indexing
from elastickv.redis_api.values.kinds import KINDS
from elastickv.redis_api.values.records import parse
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES, examples, on_own_keys

OF_CONSUMER_GROUPS = ("XGROUP", "XREADGROUP", "XACK", "XNACK", "XCLAIM", "XAUTOCLAIM", "XRESTORE")


def contents(db):
    records = [parse(*pair) for pair in db.view.scan(REDIS, prefix_end(REDIS))]
    return {
        one.physical: (
            one.type,
            one.deadline,
            [bytes(part) for part in KINDS[one.type].rdb_parts(db, one, "valkey")[1]],
        )
        for one in records
    }


@pytest.mark.parametrize("split", [False, True])
def test_the_examples_of_all_writes_report_the_keys_that_they_change(monkeypatch, split):
    for name in ("inline_bytes", "inline_sorted_set_bytes", "string_bytes", "edited_string_bytes") * split:
        monkeypatch.setattr(THRESHOLDS, name, 1)
    if split:
        THRESHOLDS.document_part_bytes = 16
    client = DirectClient.alone()
    client.run(*TURN_ON_MODULES)
    databases = client.databases
    reported = databases.unindexed
    databases.indexing = Indexing()  # it leaves the reported keys where they are
    databases.indexing.prefixes = dict.fromkeys(range(FIRST_FREE_GENERATION + 100), (b"",))
    databases.load()
    changes = 0
    for example in examples("example", "large"):
        command = example.command
        if Flag.WRITE not in command.flags or Flag.BLOCKING in command.flags or command.group == "search":
            continue
        for words in on_own_keys(example, ""):
            before = contents(databases.numbered[0])
            reported.clear()
            client.reply([word.encode() for word in words])
            after = contents(databases.numbered[0])
            changed = {key for key in before.keys() | after.keys() if before.get(key) != after.get(key)}
            assert changed <= reported.keys() or words[0] in OF_CONSUMER_GROUPS, words
            changes += len(changed)
    assert changes > 500
