"""`verify` finds each missing or changed record that a search index depends on."""

import pytest

from elastickv.formats import SUPPORTED
from elastickv.storage.codec import Corruption
from elastickv.tools.backups.index_check import check_indexes
from tests.formats.search_index import with_index


def test_each_record_is_checked():
    redis = with_index(SUPPORTED.newest)
    view, data = redis.store.view, redis.store.engine.data
    assert check_indexes(view) == 1
    kinds = {key: key[9:10] for key in data if key.startswith(b"E") and key[9:] != b"f"}
    assert set(kinds.values()) == {b"d", b"h", b"m", b"r", b"k", b"c"}
    for key, kind in kinds.items():
        record = data.pop(key)
        with pytest.raises(Corruption, match='the search index "index" is damaged: '):
            check_indexes(view)
        if kind in b"dhmc":
            data[key] = record[:-1]
            with pytest.raises(Corruption, match='the search index "index" is damaged: '):
                check_indexes(view)
        data[key] = record
