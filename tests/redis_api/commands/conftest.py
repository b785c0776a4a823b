from __future__ import annotations

import pytest

from elastickv.redis_api.values.records import RecordType
from tests.kit.clients.direct_client import DirectClient


@pytest.fixture
def redis() -> DirectClient:
    """An empty server; the key `alist` holds another type than string."""
    calls = DirectClient.alone()
    calls.call.db.store(b"alist", RecordType.LIST, b"\0")
    return calls
