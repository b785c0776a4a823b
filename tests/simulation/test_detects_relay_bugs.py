"""Checks that the seeds for forwarding detect bugs in the relay, as `test_detects_bugs` does for Raft."""

import sys

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.clients.outages import Presence
from elastickv.redis_api.client.relay_service import RelayService, RemoteClient
from elastickv.relay import frames
from elastickv.relay.client import RelayClient
from elastickv.relay.frames import Link
from elastickv.relay.server import IncomingRequest, RelayServer, _Receipts
from tests.kit.compiled import needs_source
from tests.kit.sim.forwarding.cluster import ForwardingCluster
from tests.kit.sim.pinned import pin_bug
from tests.kit.sim.runner import first_violation

BUGS = {}
SEEDS = range(500)


def inject(seed, *kinds, **changes):
    """Declare a function that injects a bug. `seed` has found it and is tried first.

    `kinds` are the requests of the run, and `changes` are settings of the profile."""

    def declare(function):
        BUGS[function.__name__] = function, seed, {"kinds": kinds, **changes}
        return function

    return declare


# -- the leader -------------------------------------------------------------------------------------------------------


@inject(0, "count")
def no_receipts_are_logged(monkeypatch):
    monkeypatch.setattr(_Receipts, "encode", lambda receipts: b"")


@inject(0, "update_item")
def dynamodb_writes_have_no_receipts(monkeypatch):
    original = IncomingRequest.record

    def record(incoming, *arguments, **options):
        return incoming.kind & ~frames.KIND_BITS != frames.DYNAMODB and original(incoming, *arguments, **options)

    monkeypatch.setattr(IncomingRequest, "record", record)


@inject(1, "take_job")
def a_blocked_client_that_is_served_has_no_receipt(monkeypatch):
    original = RemoteClient.record

    def record(client):
        if client.session.call.argv[:1] != [b"BLMOVE"]:
            original(client)

    monkeypatch.setattr(RemoteClient, "record", record)


@inject(1, "large_reply")
def a_large_reply_leaves_no_trace_in_the_log(monkeypatch):
    original = frames.Frames.add

    def add(target, kind, *rest):
        if kind != frames.EXECUTED:
            original(target, kind, *rest)

    monkeypatch.setattr(frames.Frames, "add", add)


@inject(0, "count", faults=("pause_follower",))
def the_earlier_stream_stays_open(monkeypatch):
    original = RelayServer.serve

    async def serve(server, stream, node_id):
        if node_id in server.followers:
            server.followers[f"{node_id} {id(stream)}"] = server.followers.pop(node_id)
        await original(server, stream, node_id)

    monkeypatch.setattr(RelayServer, "serve", serve)


@inject(0, "count", delay_seconds=0.002, disk_seconds=0.02)
def a_stream_is_welcomed_before_earlier_writes_are_committed(monkeypatch):
    class ViewWithoutBarrier:
        depend_on_all = staticmethod(lambda view: None)

    monkeypatch.setattr("elastickv.relay.server.View", ViewWithoutBarrier)


@inject(165, "take_job", faults=("pause_follower",))
def blocked_clients_of_a_closed_stream_stay_blocked(monkeypatch):
    monkeypatch.setattr(RelayService, "closed", lambda service, follower: None)


@inject(4, "watch")
def watches_that_were_lost_are_not_noticed(monkeypatch):
    original = RemoteClient.begin

    def begin(client, incoming, fields, commands):
        if not client.session.watched:
            fields[4] = b"0"
        original(client, incoming, fields, commands)

    monkeypatch.setattr(RemoteClient, "begin", begin)


# -- the follower -----------------------------------------------------------------------------------------------------


@inject(0, "pipeline")
def a_doubt_is_resolved_without_waiting(monkeypatch):
    original = RelayClient._resolve

    def resolve(client, doubt, now):
        doubt.index = 0
        original(client, doubt, now)

    monkeypatch.setattr(RelayClient, "_resolve", resolve)


@inject(11, "count", faults=("leave_behind",), request_seconds=3.0)
def the_gap_of_a_snapshot_is_ignored(monkeypatch):
    original = RelayClient._resolve

    def resolve(client, doubt, now):
        doubt.after = sys.maxsize
        original(client, doubt, now)

    monkeypatch.setattr(RelayClient, "_resolve", resolve)


@inject(0, "count", faults=("power_loss",), request_seconds=0.5)
def an_unknown_outcome_is_reported_as_not_executed(monkeypatch):
    original = RelayClient._fail
    monkeypatch.setattr(
        RelayClient, "_fail", lambda client, request, error: original(client, request, KvError(Fault.NO_QUORUM))
    )


@inject(0, "count", faults=("power_loss",), request_seconds=0.5)
def an_unknown_outcome_is_not_counted(monkeypatch):
    original = RelayClient._give_up

    def give_up(client, request, reason):
        client.unknown[reason] -= 1
        original(client, request, reason)

    monkeypatch.setattr(RelayClient, "_give_up", give_up)


@inject(2, "count", faults=("pause_follower",))
def a_silent_stream_is_not_noticed(monkeypatch):
    monkeypatch.setattr(RelayClient, "_watch", lambda client, link: None)
    monkeypatch.setattr("elastickv.transport.link.Link.tick", lambda link, ping: None)
    monkeypatch.setattr("tests.kit.sim.streams.KERNEL_SECONDS", 1000.0)


@inject(0, "large_read")
def pieces_are_joined_in_the_wrong_order(monkeypatch):
    original = Link.whole_body
    monkeypatch.setattr(Link, "whole_body", lambda link, *rest: original(link, *rest)[::-1])


@inject(33, "impatient_set", faults=("pause_follower",))
def commands_of_clients_that_have_left_are_forwarded(monkeypatch):
    monkeypatch.setattr(Presence, "has_left", lambda presence: False)


@inject(48, "impatient_put", faults=("mute_follower",))
def packets_have_no_deadline(monkeypatch):
    monkeypatch.setattr(RelayClient, "_deadline_ms", lambda client: 0)


# -- the test ---------------------------------------------------------------------------------------------------------


def first_failure(seeds, changes):
    return first_violation(ForwardingCluster(seed, **changes) for seed in seeds)


@pytest.mark.timeout(600)
@needs_source
@pytest.mark.parametrize("name", BUGS)
def test_the_simulation_finds_the_bug(name, monkeypatch):
    function, seed, changes = BUGS[name]
    function(monkeypatch)
    found = first_failure([seed, *SEEDS], changes)
    assert found is not None, f"{name} was not noticed in {len(SEEDS)} seeds"
    pin_bug(function, found[0])


@pytest.mark.slow
@pytest.mark.parametrize("name", BUGS)
def test_without_the_bug_the_same_seed_passes(name):
    _, seed, changes = BUGS[name]
    assert first_failure([seed], changes) is None
