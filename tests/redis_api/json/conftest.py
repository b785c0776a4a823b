import pytest

from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.thresholds import set_thresholds


@pytest.fixture
def redis():
    client = DirectClient.alone()
    client.run(*TURN_ON_MODULES)
    return client


@pytest.fixture(params=["whole", "in parts"])
def any_layout(request):
    if request.param == "in parts":
        set_thresholds(document_part_bytes=16, document_children=3, document_bucket_members=1)
