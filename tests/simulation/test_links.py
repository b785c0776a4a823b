"""Ready nodes serve every kind of request during lasting faults, and the simulation notices if they do not.

python -m tests.kit.sim --links --seeds 1000        any number of seeds
"""

import pytest

from elastickv.app.readiness import Readiness
from elastickv.relay.server import Follower
from elastickv.transport import dialing, links
from elastickv.transport.links import Links
from tests.kit.compiled import needs_source
from tests.kit.sim.links.cluster import LinksCluster
from tests.kit.sim.links.faults import FAULTS, HIDDEN
from tests.kit.sim.runner import first_violation


@pytest.mark.parametrize("at_leader", [False, True])
@pytest.mark.parametrize("fault", FAULTS)
def test_ready_nodes_serve(fault, at_leader):
    faults = (fault, "power_loss" if at_leader else "forget_all") if fault in HIDDEN else (fault,)
    assert LinksCluster(int(at_leader), faults, at_leader).run().counts["nodes that were ready"] >= 5


def connect_without_memory(dialer, address, connect=dialing.Dialer.connect):
    dialer._names.clear()
    return connect(dialer, address)


BUGS = {
    "clients of silent members are served": ((Follower, "late", False), ("power_loss",), "an element went"),
    "followers that miss each other stay ready": (
        (Links, "missed_members", lambda *_: []),
        ("one_link",),
        "does not get a message",
    ),
    "readiness ignores the links": ((Readiness, "_obstacles", lambda *_: ([], [])), ("one_link",), "is ready, but"),
    "no ping is large": ((links, "PADDING", b""), ("large_packets",), "is ready, but"),
    "each connection needs DNS": (
        (dialing.Dialer, "connect", connect_without_memory),
        ("dns_fails", "forget_all"),
        "do not become ready",
    ),
}
"""What is replaced, the faults that show it, and a part of the complaint."""


@needs_source
@pytest.mark.parametrize("name", BUGS)
def test_the_simulation_finds_the_bug(name, monkeypatch):
    replacement, faults, complaint = BUGS[name]
    monkeypatch.setattr(*replacement)
    assert complaint in str(first_violation(LinksCluster(seed, faults, at_leader=False) for seed in range(20)))
