"""The plugins decide by the codes of the program, and derive them from the sentences of 0.3.0 (commit a9d0b4e0)."""

import pytest

from tests.ansible.plugins import filters, module_utils

codes = module_utils("elastickv_codes")


@pytest.mark.parametrize(
    ("text", "code"),
    [
        ("elastickv: node is not the leader; the leader is n2 at b:1", "not_leader"),
        ("elastickv: n1 did not transfer the leadership to n2: the leadership is being transferred", "not_leader"),
        ("elastickv: the change was lost because the leader changed", "not_leader"),
        ("elastickv: /data cannot be used, because its state is damaged: its keys are not in order", "damaged"),
        ("elastickv: n9 is not a member; the members are n1", "failed"),
        ("Traceback\n7", "failed"),
        ("", "failed"),
    ],
)
def test_the_text_of_an_error_only_counts_without_a_code(text, code):
    assert codes.read_error(f"{text}\n") == (code, text)
    assert codes.read_error(f'{text}\n{{"code": "timed_out"}}\n') == ("timed_out", text)


def test_the_problem_of_a_node():
    assert codes.problem_code({"problem": "amnesiac: node n2 no longer has log entries"}) == codes.AMNESIAC
    assert codes.problem_code({"problem": "reworded", "problem_code": "amnesiac"}) == codes.AMNESIAC
    assert codes.problem_code({"reachable": False}) == ""


@pytest.mark.parametrize(
    ("text", "node", "expected"),
    [
        ("n3 at c:1 does not answer: not reachable", "n3", True),
        ("n2 reports: shutting down", "n2", False),
        ("the leader n3 does not answer", "", False),
    ],
)
def test_whether_only_silent_nodes_have_problems(text, node, expected):
    otherwise_healthy = filters("elastickv_turns").otherwise_healthy
    status = {"silent": ["n3"], "nodes": [{"id": "n2"}, {"id": "n3"}]}
    assert otherwise_healthy(status | {"problems": [], "notices": []})
    assert otherwise_healthy(status | {"problems": [text], "notices": [{"level": "problem", "text": text}]}) is expected
    notices = [{"level": "problem", "code": "any", "node": node}, {"level": "warning", "code": "any", "node": "n2"}]
    assert otherwise_healthy(status | {"problems": ["reworded"], "notices": notices}) is expected
