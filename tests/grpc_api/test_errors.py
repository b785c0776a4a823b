import grpc
import grpc.aio
import pytest

from elastickv.errors import Fault, KvError
from elastickv.grpc_api.errors import STATUS, describe, fault_of, trailers
from elastickv.problems import Code


@pytest.mark.parametrize("fault", Fault)
def test_every_fault_has_a_status(fault: Fault) -> None:
    assert STATUS[fault] is not grpc.StatusCode.OK


def test_clients_only_retry_faults_without_effect() -> None:
    """Clients retry UNAVAILABLE automatically, so it must mean that nothing was done."""
    retried = {fault for fault in Fault if STATUS[fault] is grpc.StatusCode.UNAVAILABLE}
    assert retried == {Fault.NO_QUORUM, Fault.SHUTTING_DOWN}


def test_the_leader_is_in_the_message_once() -> None:
    error = KvError(Fault.NOT_LEADER, "not the leader", leader_id="n1", leader_address="h:1")
    assert describe(error) == "not the leader; the leader is n1 at h:1"
    named = KvError(Fault.NOT_LEADER, "ask n1 at h:1", leader_id="n1", leader_address="h:1")
    assert describe(named) == "ask n1 at h:1"
    assert describe(KvError(Fault.NOT_LEADER, "not the leader")) == "not the leader; no leader is known"
    assert describe(KvError(Fault.CONFLICT, "stale", leader_address="h:1")) == "stale"


@pytest.mark.parametrize("fault", Fault)
def test_faults_are_decoded_from_the_metadata(fault: Fault) -> None:
    error = KvError(fault, "why", leader_id="n1", leader_address="h:1", code=Code.INDEX_TOO_OLD)
    rpc_error = grpc.aio.AioRpcError(
        STATUS[fault], grpc.aio.Metadata(), grpc.aio.Metadata(*trailers(error)), "why", None
    )
    found = fault_of(rpc_error)
    assert found is not None
    assert (found.fault, found.message, found.code) == (fault, "why", Code.INDEX_TOO_OLD)
    assert (found.leader_id, found.leader_address) == ("n1", "h:1")


@pytest.mark.parametrize("metadata", [(), (("elastickv-fault", "NOT_INVENTED_YET"),)])
def test_unknown_faults_are_ignored(metadata: tuple[tuple[str, str], ...]) -> None:
    rpc_error = grpc.aio.AioRpcError(
        grpc.StatusCode.INTERNAL, grpc.aio.Metadata(), grpc.aio.Metadata(*metadata), None, None
    )
    assert fault_of(rpc_error) is None


def test_the_leader_id_becomes_printable_ascii_in_metadata() -> None:
    error = KvError(Fault.NOT_LEADER, leader_id="nö\n1", leader_address="h:1")
    assert ("leader-id", "n??1") in trailers(error)
