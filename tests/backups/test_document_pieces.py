"""The commands that write a large document give exactly that document."""

import orjson
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from elastickv.redis_api.values.json import pieces
from elastickv.redis_api.values.json.text import encode
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES

SCALARS = st.none() | st.booleans() | st.integers(-(1 << 63), (1 << 64) - 1) | st.text()
VALUES = st.recursive(
    SCALARS | st.floats(allow_nan=False, allow_infinity=False),
    lambda inner: st.lists(inner) | st.dictionaries(st.text(), inner),
)


def nested(levels, name):
    return {name: nested(levels - 1, name)} if levels else "x" * 50


@given(VALUES)
@example({"": ["x" * 50], "*": {"$": None, "a'b\\": "😀\0" * 20, " ": [[1] * 30]}})
@example({"n" * 9000: None, "long": "x" * 50})
@example(nested(128, "a"))
@example(nested(100, "n" * 100))
def test_any_document_in_tiny_pieces(value):
    client, text = DirectClient.alone(), encode(value)
    client.run(*TURN_ON_MODULES)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(pieces, "PIECE_BYTES", 30)
        found = list(pieces.document_pieces(b"k", orjson.dumps(value, option=orjson.OPT_INDENT_2)))
    for piece in found:
        client.run(*piece.command)
    assert client.run("JSON.GET", "k") == text
    assert client.run("JSON.DEBUG", "MEMORY", "k") == sum(piece.elements for piece in found)
