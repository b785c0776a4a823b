"""Both nodes of a pair name a wrong certificate as the cause."""

from dataclasses import replace

import pytest

from elastickv.network.nodes import Cause
from elastickv.network.tls import Tls, TlsFiles
from tests.kit.certificates import NODE_NAME, Authority
from tests.kit.clusters.transport_worlds import SETTINGS, TcpWorld, until


@pytest.mark.parametrize("wrong", ["authority", "node_name", "node_id"])
async def test_a_wrong_certificate_is_the_cause_in_both_directions(tmp_path, wrong):
    own, other, both = Authority(tmp_path / "own"), Authority(tmp_path / "other"), tmp_path / "both"
    both.write_bytes(own.certificate.read_bytes() + other.certificate.read_bytes())

    def settings(trusted, node_id="n2", authority=own, node_name=NODE_NAME):
        files = TlsFiles(*authority.issue(node_id, node_id, node_name), trusted)
        return replace(SETTINGS, connect_seconds=30, tls=Tls(files, node_name=node_name, node_id=node_id))

    world = TcpWorld(tmp_path)
    try:
        left = await world.add("n1", settings(own.certificate, "n1"))
        right = await world.add("n2", settings(both, **{wrong: other if wrong == "authority" else "other"}))
        for caller, callee in ((left, right), (right, left)):
            caller.know(callee)
            await until(caller.transport.faults)
            (fault,) = caller.transport.faults()
            # A node does not start with the certificate of another ID, so only the other one can know of that.
            cause = Cause.REFUSED if (wrong, caller) == ("node_id", right) else Cause.CERTIFICATE
            assert (fault.source, fault.target, fault.cause) == (caller.id, callee.id, cause)
    finally:
        await world.close()
