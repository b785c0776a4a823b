"""Runs sections 3 to 7 and the clean-up of the guide for a cluster on several machines, word for word.

Each "VM" has its own shell (see `tests.kit.fakes.guide_vm`), into which the blocks are pasted, as by an operator.
"""

import json
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.kit.clients.programs import redis_cli
from tests.kit.eventually import wait_until
from tests.kit.fakes.guide_vm import Vm
from tests.kit.references.guide import (
    CHECK_LEADER,
    CHECK_MEMBERS,
    CLEAN_UP,
    PREPARE,
    PULL,
    READ,
    READ_AGAIN,
    REMOVE_DATA,
    STOP,
    VARIABLES,
    WAIT_FOR_ALL,
    WRITE,
    WRITE_AGAIN,
    for_four,
    start_block,
)


class Machines:
    def __init__(self, vms: list[Vm]) -> None:
        self.vms = vms
        for vm in vms:
            vm.run(PULL)
            vm.run(PREPARE)
            vm.run(VARIABLES if len(vms) == 5 else for_four(VARIABLES))

    def start(self, *numbers: int) -> None:
        """Start these nodes, and wait for their gRPC endpoints with the guide's loop."""
        for number in numbers:
            self.vms[number - 1].run(start_block(number))
        endpoints = " ".join(f"10.0.0.{10 + number}" for number in numbers)
        self.vms[0].run(WAIT_FOR_ALL.replace("10.0.0.11 10.0.0.12 10.0.0.13 10.0.0.14 10.0.0.15", endpoints))
        for number in numbers:  # a node opens its Redis port after its gRPC port
            wait_until(lambda number=number: self.redis(number, "PING") == "PONG", f"n{number} serves Redis clients")

    def stop(self, *numbers: int) -> None:
        for number in numbers:
            self.vms[number - 1].run(STOP)
            assert self.vms[number - 1].exit_code() == 0

    def redis(self, number: int, *words: str) -> str:
        return redis_cli(self.vms[number - 1].ip, 6379, *words)

    def ask(self, number: int, block: str) -> dict[str, object]:
        """Run a block of the guide that sends a request to n1, but send it to another node."""
        answer: dict[str, object] = json.loads(self.vms[0].run(block.replace("10.0.0.11", f"10.0.0.{10 + number}")))
        return answer

    def are_refused(self, *requests: tuple[int, str]) -> None:
        """Send all requests at the same time, and check that each fails with CLUSTERDOWN."""
        with ThreadPoolExecutor(len(requests)) as pool:
            replies = pool.map(lambda request: self.redis(request[0], *request[1].split()), requests)
            for request, reply in zip(requests, replies, strict=True):
                assert reply.startswith("CLUSTERDOWN "), f"{request}: {reply}"

    def wait_for_loss_of_quorum(self, number: int) -> None:
        """Wait until the leader knows that it has no quorum, which takes up to an election timeout. A write that it
        appended to its log before that has an unknown outcome."""
        reply = self.redis(number, "SET", "limbo", "perhaps")
        assert reply.startswith("CLUSTERDOWN ") or "outcome unknown" in reply, reply

    def converge(self) -> None:
        """Run section 5, and wait until all nodes report the same leader."""
        first = self.vms[0]
        first.run(WAIT_FOR_ALL if len(self.vms) == 5 else for_four(WAIT_FOR_ALL))
        deadline = time.monotonic() + 60
        while True:
            leaders = {str(self.ask(number, CHECK_LEADER).get("address")) for number in self.numbers}
            if len(leaders) == 1 and leaders <= {f"{vm.ip}:50051" for vm in self.vms}:
                return
            assert time.monotonic() < deadline, f"leaders named: {leaders}"
            time.sleep(0.2)

    @property
    def numbers(self) -> range:
        return range(1, len(self.vms) + 1)


@pytest.fixture
def machines(
    request: pytest.FixtureRequest, tmp_path: Path, network: str, logs: list[Callable[[], str]]
) -> Iterator[Machines]:
    with ExitStack() as stack:
        vms = [stack.enter_context(Vm(tmp_path, network, number)) for number in range(1, request.param + 1)]
        logs.append(lambda: "\n".join(vm.log() for vm in vms))
        yield Machines(vms)


@pytest.mark.slow
@pytest.mark.parametrize("machines", [5], indirect=True)
def test_five_nodes(machines: Machines) -> None:
    """In CI, tests/images follows the guide with five nodes."""
    network = machines.vms[0].localized("10.0.0.")

    # n1 alone has no quorum, so it refuses requests.
    machines.start(1)
    machines.are_refused((1, "SET early bird"), (1, "GET early"))
    machines.start(2)
    machines.are_refused((1, "SET early bird"), (2, "SET early bird"), (2, "GET early"))

    # Three of five are a quorum.
    machines.start(3)
    _eventually(lambda: machines.redis(1, "SET", "three", "of five"), "OK")
    assert machines.redis(3, "GET", "three") == "of five"
    assert machines.redis(2, "GET", "early") == "", "a refused write was done after all"

    machines.start(4, 5)
    machines.converge()
    for number in machines.numbers:
        assert "RaftAdmin" in machines.vms[0].run(f'"$GRPCURL" -plaintext 10.0.0.{10 + number}:50051 list').split()
        configuration = machines.ask(number, CHECK_MEMBERS)
        assert configuration == {
            "servers": [{"id": f"n{n}", "address": f"{network}{10 + n}:50051"} for n in machines.numbers]
        }, "a voter is VOTER, the default, which JSON leaves out"

    # Section 6, and then the same with every pair of nodes.
    assert machines.vms[0].run(WRITE) == "OK"
    assert machines.vms[0].run(READ) == "ok"
    for writer in machines.numbers:
        assert machines.redis(writer, "SET", f"from-{writer}", f"value {writer}") == "OK"
        assert {machines.redis(reader, "GET", f"from-{writer}") for reader in machines.numbers} == {f"value {writer}"}

    # Section 7: two of five stop.
    machines.stop(4, 5)
    assert machines.vms[0].run(WRITE_AGAIN) == "OK"
    assert machines.vms[0].run(READ_AGAIN) == "yes"
    assert machines.redis(3, "GET", "survive") == "yes"

    # A third node is killed: all requests fail, and none hangs.
    machines.vms[2].run(CLEAN_UP)
    machines.wait_for_loss_of_quorum(1)
    machines.are_refused(*((number, request) for number in (1, 2) for request in ("SET survive no", "GET survive")))

    # The nodes start again: all acknowledged writes are there, and no refused ones.
    machines.start(3, 4, 5)
    machines.converge()
    for number in machines.numbers:
        expected = {"health": "ok", "survive": "yes", "three": "of five", "early": ""}
        expected |= {f"from-{n}": f"value {n}" for n in machines.numbers}
        assert {key: machines.redis(number, "GET", key) for key in expected} == expected
    assert {machines.redis(number, "GET", "limbo") for number in machines.numbers} in ({""}, {"perhaps"})

    # "Stop and Cleanup"
    for vm in machines.vms:
        vm.run(CLEAN_UP)
        assert any(vm.data_dir.iterdir())
        vm.run(REMOVE_DATA)
        assert not any(vm.data_dir.iterdir())


@pytest.mark.parametrize("machines", [4], indirect=True)
def test_four_nodes(machines: Machines) -> None:
    machines.start(*machines.numbers)
    machines.converge()
    assert len(machines.ask(1, CHECK_MEMBERS)["servers"]) == 4
    assert machines.vms[0].run(WRITE) == "OK"
    assert machines.vms[0].run(READ) == "ok"

    # Three of four nodes are a quorum.
    machines.vms[3].run(CLEAN_UP)
    _eventually(lambda: machines.redis(1, "SET", "survive", "yes"), "OK")
    assert {machines.redis(number, "GET", "survive") for number in (1, 2, 3)} == {"yes"}

    # Two of four are not a quorum.
    machines.vms[2].run(CLEAN_UP)
    machines.wait_for_loss_of_quorum(1)
    machines.are_refused(*((number, request) for number in (1, 2) for request in ("SET survive no", "GET survive")))

    machines.start(3)
    _eventually(lambda: machines.redis(1, "GET", "survive"), "yes")
    assert {machines.redis(number, "GET", "health") for number in (1, 2, 3)} == {"ok"}


def _eventually(ask: Callable[[], str], expected: str, timeout: float = 60.0) -> None:
    """Repeat the request until it has the expected reply. It may fail while there is no leader."""

    def replies() -> bool:
        reply = ask()
        assert reply == expected or reply.startswith(("CLUSTERDOWN ", "ERR ")), reply
        return reply == expected

    wait_until(replies, f"the reply is {expected}", timeout)
