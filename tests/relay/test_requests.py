"""Each request gets one result, whatever its API. tests/redis_api/test_relay.py has what clients of Redis see."""

import pytest

from elastickv.errors import Fault, KvError
from elastickv.problems import Code
from elastickv.relay import frames
from elastickv.relay.client import Request
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually
from tests.kit.thresholds import set_thresholds

LARGE = b"x" * 1000


class Service(list):
    """The requests that have reached the leader. The test answers them."""

    def execute(self, incoming):
        if incoming.body == b"defect":
            raise ZeroDivisionError
        self.append(incoming)

    def closed(self, follower):
        pass


class Caller:
    def __init__(self, relay, write, body):
        self.results, self.after_answer = [], lambda: None
        self.is_gone = False
        self.request = Request(self)
        self.request.write = write
        relay.submit(self.request, frames.GRPC, b"", body)

    def has_left(self):
        return self.is_gone

    def answered(self, head, parts):
        self.results.append(b"".join(parts))
        self.after_answer()

    def again(self):
        self.results.append("again")

    def failed(self, error):
        self.results.append(error.fault)
        self.error = error


class Nodes(RedisCluster):
    """n2 forwards to n1."""

    def __init__(self):
        super().__init__(request_timeout=3600)
        self.relay = self.nodes["n2"].relay.client
        self.arrived = self.nodes["n1"].relay.server.services[frames.GRPC] = Service()

    async def submit(self, *, write=False, body=b""):
        caller = Caller(self.relay, write, body)
        await until_idle()
        return caller

    @property
    def stream(self):
        """The leader's end."""
        return self.nodes["n1"].relay.server.followers["n2"].link.stream

    async def answer_halfway(self):
        """Let only the first piece of a large answer arrive, until `resume_writing`."""
        self.arrived[-1].answer(b"", [LARGE])
        self.stream.closed.get_loop().call_soon(self.stream.pause_writing)
        await until_idle()
        assert self.relay._link.arrived_bytes

    def shed(self, name):
        budget = self.store(name).budget
        budget.limit = 1
        budget.enforce()
        budget.set_limit(1 << 30)


@pytest.fixture
async def nodes():
    nodes = Nodes()
    await nodes.start()
    await eventually(lambda: nodes.relay.works)
    set_thresholds(relay_piece_bytes=100, relay_pieces=1, relay_reply_bytes=500)
    yield nodes
    await nodes.stop()


async def test_the_relay_does_not_work_while_its_link_is_silent(nodes):
    nodes.link("silence", "n2")
    assert not nodes.relay.works


async def test_a_former_leader_gets_no_requests(nodes):
    server, welcomes = nodes.nodes["n1"].relay.server, nodes.store("n1").executions
    nodes.store("n2").applied.term += 1
    nodes.relay.check_soon()
    await eventually(lambda: nodes.store("n1").executions > welcomes + 1)
    assert (nodes.relay.works, nodes.relay.streams) == (False, 1)
    server.store.applied.term += 1
    await eventually(lambda: nodes.relay.works)


async def test_a_defect_on_either_node_concerns_only_its_own_request(nodes, caplog):
    callers = [await nodes.submit(body=body) for body in (b"defect", b"first", b"second")]
    callers[1].after_answer = lambda: 1 / 0
    for incoming in nodes.arrived:
        incoming.answer(b"", [incoming.body])
    await until_idle()
    assert [one.results for one in callers] == [[Fault.OUTCOME_UNKNOWN], [b"first"], [b"second"]]
    assert [record.exc_info[0] for record in caplog.records if record.exc_info] == [ZeroDivisionError] * 2


@pytest.mark.parametrize("body", [b"", LARGE], ids=["small", "in pieces"])
async def test_of_a_late_packet_only_the_writes_whose_clients_wait_are_executed(nodes, body):
    nodes.store("n1").clock.advance(1)
    gone, withdrawn, waiting = (Caller(nodes.relay, True, body) for _ in range(3))
    reader = Caller(nodes.relay, False, b"")
    gone.is_gone = reader.is_gone = True
    nodes.relay.withdraw(withdrawn.request)
    await eventually(lambda: gone.results and len(nodes.arrived) == 2)
    await until_idle()
    assert {incoming.id for incoming in nodes.arrived} == {waiting.request.id, reader.request.id}
    assert gone.results == [Fault.NO_QUORUM]


async def test_a_write_is_late_when_its_own_deadline_has_passed(nodes):
    caller = await nodes.submit()
    nodes.relay.withdraw(caller.request)
    nodes.store("n1").clock.advance(0.2)
    caller.request.write, caller.request.expires_at = True, 0.1
    nodes.relay.submit(caller.request, frames.GRPC, b"", b"expired")
    nodes.relay.withdraw(caller.request)
    await nodes.submit(write=True, body=b"wanted")
    await eventually(lambda: nodes.arrived[-1].body == b"wanted")
    assert [incoming.body for incoming in nodes.arrived] == [b"", b"wanted"]


async def test_a_link_that_is_always_slow_still_carries_writes(nodes):
    clock, questions = nodes.store("n1").clock, []
    clock.advance(1)
    caller = Caller(nodes.relay, True, b"slow")
    caller.has_left = lambda: bool(questions.append(clock.advance(1)))
    await eventually(lambda: nodes.arrived)
    assert len(questions) == 3  # the leader waits for 0.4, 0.8 and 1.6 s


@pytest.mark.parametrize("name", ["n1", "n2"])
@pytest.mark.parametrize(("write", "fault"), [(False, Fault.OVERLOAD), (True, Fault.OUTCOME_UNKNOWN)])
async def test_an_answer_is_dropped_halfway(nodes, name, write, fault):
    caller = await nodes.submit(write=write)
    await nodes.answer_halfway()
    nodes.shed(name)
    nodes.stream.resume_writing()
    await until_idle()
    assert (caller.results, nodes.relay.unknown["no_memory"], nodes.relay._link.arrived_bytes) == ([fault], write, {})
    assert caller.error.code is Code.DROPPED


async def test_a_failure_has_its_code_whatever_its_message(nodes):
    caller = await nodes.submit()
    nodes.arrived[-1].fail(KvError(Fault.PERMISSION_DENIED, "reworded", code=Code.OVER_OUTPUT_LIMIT))
    await until_idle()
    assert (caller.results, caller.error.code) == ([Fault.PERMISSION_DENIED], Code.OVER_OUTPUT_LIMIT)


async def test_a_request_that_is_withdrawn_after_its_answer_was_dropped_gets_no_result(nodes):
    caller = await nodes.submit(write=True)
    await nodes.answer_halfway()
    nodes.shed("n2")
    assert nodes.relay.withdraw(caller.request)
    await until_idle()
    assert caller.results == []


async def test_an_answer_from_the_log_stands_when_its_copy_in_the_stream_is_dropped(nodes):
    caller = await nodes.submit(write=True)
    await nodes.answer_halfway()
    nodes.arrived[0].record(b"", [LARGE], effect=True)
    nodes.store("n1").settle()
    await until_idle()
    nodes.shed("n2")
    nodes.stream.resume_writing()
    await until_idle()
    assert caller.results == [LARGE]


async def test_a_dropped_answer_whose_ticket_fails_does_not_end_the_stream(nodes):
    caller, store = await nodes.submit(), nodes.store("n1")
    store.hold_reads = True
    nodes.arrived[0].answer(b"", [LARGE])
    nodes.shed("n1")
    store.tickets[-1].fail(KvError(Fault.NOT_LEADER))
    await until_idle()
    assert (caller.results, nodes.relay.streams) == ([Fault.OVERLOAD], 1)


async def test_a_request_that_is_withdrawn_while_its_stream_is_given_up_is_not_repeated(nodes):
    first, second, third = [await nodes.submit() for _ in range(3)]
    first.after_answer = lambda: nodes.relay.withdraw(second.request)
    nodes.arrived[0].send_after(None, b"", [b"so far"], frames.INTERIM)
    await until_idle()
    nodes.arrived[0].follower.close()
    await eventually(lambda: third.results)
    assert [one.results for one in (first, second, third)] == [[b"so far"], [], ["again"]]


@pytest.mark.parametrize("stream_ends", [False, True])
async def test_reads_wait_until_large_replies_are_sent_and_writes_do_not(nodes, stream_ends):
    await nodes.submit(body=b"large")
    await nodes.answer_halfway()
    reads = [await nodes.submit(body=body) for body in (b"1", b"2")]
    await nodes.submit(write=True, body=b"write")
    follower = nodes.arrived[0].follower
    follower._unpark()  # as its timer does
    assert [one.body for one in nodes.arrived] == [b"large", b"write"]
    if stream_ends:
        follower.close()
        await eventually(lambda: not follower.parked and reads[1].results == ["again"])
    else:
        nodes.stream.resume_writing()
        await eventually(lambda: not follower.parked)
    await until_idle()
    assert [one.body for one in nodes.arrived[2:]] == ([] if stream_ends else [b"1", b"2"])
