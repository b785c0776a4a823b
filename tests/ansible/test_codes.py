"""The plugins decide by the codes of the program, and never by its sentences."""

import pytest

from tests.ansible.plugins import filters, module_utils

codes = module_utils("elastickv_codes")


@pytest.mark.parametrize("text", ["elastickv: node is not the leader; the leader is n2 at b:1", "Traceback\n7", ""])
def test_the_code_of_an_error_is_in_its_last_line(text):
    assert codes.read_error(f"{text}\n") == ("failed", text)
    assert codes.read_error(f'{text}\n{{"code": "timed_out"}}\n') == ("timed_out", text)


@pytest.mark.parametrize(("node", "expected"), [("n3", True), ("n2", False), ("", False)])
def test_whether_only_silent_nodes_have_problems(node, expected):
    otherwise_healthy = filters("elastickv_turns").otherwise_healthy
    assert otherwise_healthy({"silent": ["n3"], "notices": []})
    notices = [{"level": "problem", "code": "any", "node": node}, {"level": "warning", "code": "any", "node": "n2"}]
    assert otherwise_healthy({"silent": ["n3"], "notices": notices}) is expected


def test_a_cluster_in_which_no_node_runs_is_not_healthy():
    """Otherwise the first firewall of a new cluster would wait for its nodes."""
    turns = filters("elastickv_turns")
    assert not turns.otherwise_healthy(turns.answer([], [{"id": "n1"}])["status"])
