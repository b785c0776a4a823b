from __future__ import annotations

import pytest

from tests.kit.clients.dynamo_store import DynamoStore


@pytest.fixture
def store() -> DynamoStore:
    """A store with the tables `one` (pk), `two` (pk and sk, which are numbers), and `full` with all kinds of
    indexes."""
    store = DynamoStore()
    store.table("one", "pk:S")
    store.table("two", "pk:S sk:N")
    store.table(
        "full",
        "pk:S sk:S",
        local=[("by_when", "pk:S when:N", "ALL"), ("slim", "pk:S rank:N", "KEYS_ONLY")],
        indexes=[("by_owner", "owner:S when:N", ["title"]), ("by_tag", "tag:S", "ALL")],
    )
    return store
