"""`verify` finds each missing or changed record that a search index depends on."""

import pytest

from elastickv.formats import SUPPORTED
from elastickv.storage.codec import Corruption
from elastickv.tools.backups.index_check import check_dictionaries, check_indexes
from elastickv.tools.undoing.indexes import selected_indexes
from tests.formats.extended_search import with_extended_index
from tests.formats.search_index import with_index


def test_each_record_is_checked():
    redis = with_index(SUPPORTED.newest)
    view, data = redis.store.view, redis.store.engine.data
    assert check_indexes(view) == 1
    kinds = {key: key[9:10] for key in data if key.startswith(b"E") and key[9:] != b"f"}
    assert set(kinds.values()) == {b"d", b"h", b"m", b"r", b"k", b"c", b"a", b"t"}
    for key, kind in kinds.items():
        record = data.pop(key)
        with pytest.raises(Corruption, match='the search index "index" is damaged: '):
            check_indexes(view)
        if kind in b"dhmc":
            data[key] = record[:-1]
            with pytest.raises(Corruption, match='the search index "index" is damaged: '):
                check_indexes(view)
        data[key] = record


def test_synonyms_and_dictionaries_are_checked():
    redis = with_extended_index(SUPPORTED.newest)
    view, data = redis.store.view, redis.store.engine.data
    check_dictionaries(view)
    for suffix, check, message in (
        (b"scouch", check_indexes, "a synonym group is wrong"),
        (b"gseats", check_indexes, "a synonym group is wrong"),
        (b"adidas", check_dictionaries, 'dictionary "brands" is damaged: it has 1 of 2 terms'),
    ):
        (key,) = (key for key in data if key[9:] == suffix)
        record = data.pop(key)
        with pytest.raises(Corruption, match=message):
            check(view)
        data[key] = record


def test_an_expired_index_is_neither_counted_nor_restored():
    view = with_extended_index(SUPPORTED.newest).store.view
    assert (check_indexes(view), [index.name for index in selected_indexes(view, None, None)]) == (1, [b"index"])
