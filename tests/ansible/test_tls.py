"""Tests how a running cluster begins and ends to use TLS."""

import pytest

from tests.ansible.plugins import filters

plans = filters("elastickv_tls")


@pytest.mark.parametrize(
    ("present", "wanted", "steps"),
    [
        ("", "require", ["require"]),  # a new cluster
        ("off off off", "off", ["off off off"]),
        ("off off off", "prefer", ["allow allow allow", "prefer prefer prefer"]),
        ("prefer prefer prefer", "require", ["require require require"]),
        ("require require require", "prefer", ["prefer prefer prefer"]),
        ("prefer prefer prefer", "off", ["allow allow allow", "off off off"]),
        # A run was interrupted, or a machine was down.
        ("allow off off", "prefer", ["allow allow allow", "prefer prefer prefer"]),
        ("prefer allow allow", "prefer", ["prefer prefer prefer"]),
        ("off prefer prefer", "prefer", ["allow prefer prefer", "prefer prefer prefer"]),
    ],
)
def test_a_running_cluster_changes_to_tls_in_steps(present: str, wanted: str, steps: list[str]) -> None:
    hosts = ["n1", "n2", "n3"]
    facts = {}
    for host, mode in zip(hosts, present.split(), strict=False):
        arguments = [f"--tls={mode}"] if mode != "off" else []
        facts[host] = {"container": {"arguments": arguments}}
    found = plans.tls_plan(hosts, facts, wanted)
    assert [" ".join(step.values()) for step in found] == [
        step if " " in step else f"{step} " * 2 + step for step in steps
    ]


@pytest.mark.parametrize(
    ("present", "tls", "required", "refusal"),
    [
        ("off", False, True, ""),
        ("off", True, True, "Add -e elastickv_tls_required=false"),
        ("off", True, False, ""),
        ("prefer", True, True, ""),
        # The way back in docs/tls.md. test_protections.py tests that it needs a variable.
        ("require", True, False, ""),
        ("prefer", False, False, ""),
    ],
)
def test_a_change_of_tls_must_not_disconnect_clients(present: str, tls: bool, required: bool, refusal: str) -> None:
    facts = {"n1": {"container": {"arguments": [f"--tls={present}"]}}}
    steps = plans.tls_plan(["n1"], facts, "off" if not tls else "require" if required else "prefer")
    assert [refusal in text for text in plans.tls_refusals(steps, tls, required)] == ([True] if refusal else [])
