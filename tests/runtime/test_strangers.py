"""What a node remembers of the nodes of other clusters."""

from elastickv.runtime.identity.strangers import MAX_STRANGERS, REPORT_SECONDS, Strangers
from elastickv.transport.base import Hello


def hello(node_id: str) -> Hello:
    return Hello("former", node_id, "instance", "a:1", "1.0", fresh=False)


def test_a_stranger_is_reported_while_it_tries_and_logged_once(caplog):
    strangers = Strangers()
    for now in range(30):
        strangers.called(hello("n2"), now)
    assert strangers.recent(30) == [{"id": "n2", "address": "a:1", "cluster_id": "former"}]
    assert strangers.recent(30 + REPORT_SECONDS) == []
    assert len(caplog.records) == 1


def test_only_some_strangers_with_readable_names_are_kept():
    strangers = Strangers()
    for name in ("n\x1b[2J", "n" * 1000, *(f"n{number:02}" for number in range(100))):
        strangers.called(hello(name), 0)
    assert [each["id"] for each in strangers.recent(0)] == [f"n{number:02}" for number in range(MAX_STRANGERS)]
    strangers.called(hello("later"), REPORT_SECONDS)
    assert [each["id"] for each in strangers.recent(REPORT_SECONDS)] == ["later"]
