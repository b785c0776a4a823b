import pytest

from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.searching import SearchClient


@pytest.fixture(params=["rows", "segments"])
async def sealing(node, request):
    """A client whose documents either stay rows, or are sealed and merged by `upkeep`."""
    if request.param == "segments":
        THRESHOLDS.block_rows, THRESHOLDS.merged_segments, THRESHOLDS.page_terms = 2, 2, 3
        THRESHOLDS.listed_matches, THRESHOLDS.unsealed_blocks = 3, 1000
    return SearchClient(node)
