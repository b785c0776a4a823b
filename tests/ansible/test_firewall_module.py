"""Tests the module elastickv_firewall with nftables, in a network namespace of its own."""

import os
import subprocess
import sys

import pytest

from tests.ansible.plugins import PROJECT

pytestmark = [pytest.mark.e2e, pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]

STEPS = """
import subprocess, sys
from tests.ansible.plugins import module, run_module

module("elastickv_firewall").set_services = lambda *_: False
TABLE = "table inet elastickv"
RULES = f"{TABLE}; delete {TABLE}; " + TABLE + " { chain raft { counter drop; }; }"

def step(rules, check_mode=False):
    print(run_module("elastickv_firewall", check_mode, path=sys.argv[1], rules=rules)["changed"])

step(RULES)
step(RULES)
subprocess.run(["/usr/sbin/nft", "flush", "chain", "inet", "elastickv", "raft"], check=True)
step(RULES, check_mode=True)
step(RULES)
step(RULES, check_mode=True)
step("")
step("")
"""


def test_the_active_rules_are_compared_and_not_their_file(tmp_path):
    command = ["unshare", "--net", sys.executable, "-c", STEPS, str(tmp_path / "firewall.nft")]
    done = subprocess.run(command, cwd=PROJECT, capture_output=True, text=True, timeout=120)
    assert done.stdout.split() == ["True", "False", "True", "True", "False", "True", "False"], done.stderr
