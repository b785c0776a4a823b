"""The examples of the commands that use data have the replies, events and effects that they have on a real server."""

import pytest

from tests.conformance.differential import running_pair
from tests.kit.clients.examples import calls, comparable_examples, keys_in, large_keys
from tests.kit.clients.resp import words
from tests.kit.references.redis_server import Server

SIZE = 130
"""Sets, sorted sets and streams are beyond their compact encodings."""


@pytest.mark.parametrize("server", [Server.VALKEY, Server.REDIS_8])
def test_examples(server: Server) -> None:
    # Redis dumps streams with other details.
    reads = ("DUMP", "PEXPIRETIME") if server is Server.VALKEY else ("GET", "XLEN", "PEXPIRETIME")
    differences = []
    with running_pair(server) as pair:
        for example in comparable_examples(server):
            asked = calls(example.text, SIZE)
            keys = sorted(keys_in(asked))
            plan = [*(call for key in keys for call in large_keys(SIZE)[key]), *asked]
            plan += ([read, key] for key in (*keys, "new", "new1", "m1") for read in reads)
            if one := pair.play([words(*call) for call in plan], 3):
                differences.append(f"{example.text}: {one.question[:3]}: {one.ours!r:.150}, theirs {one.theirs!r:.150}")
    assert not differences, "\n".join(differences)
