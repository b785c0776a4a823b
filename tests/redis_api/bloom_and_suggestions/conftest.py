import pytest

from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES


@pytest.fixture
def redis():
    client = DirectClient.alone()
    client.run(*TURN_ON_MODULES)
    return client
