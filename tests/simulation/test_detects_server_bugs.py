"""Checks that the seeds of the whole server find bugs that this server has had. Each test takes a repair out.

The seeds are the ordinary ones: nothing in them is chosen for a bug.
"""

import sys
from unittest.mock import patch

import pytest

from elastickv.errors import KvError
from elastickv.kv.interruptions import Aborted
from elastickv.kv.long_requests.jobs import Job
from elastickv.kv.replication.executor import Executor
from elastickv.kv.views.view import Reader, View
from elastickv.redis_api.client import pauses
from elastickv.redis_api.client.access import Access
from elastickv.redis_api.client.relay_service import RemoteClient
from elastickv.redis_api.execution import dispatch
from elastickv.redis_api.execution.jobs import Suspended
from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.execution.session import Session
from elastickv.redis_api.messages.tracking import Tracking, TrackingOptions
from elastickv.redis_api.messages.unsent_reads import UnsentReads
from elastickv.redis_api.values.database import Databases
from elastickv.redis_api.values.json.arrays import StoredArray
from elastickv.redis_api.values.json.parts import Parts
from tests.kit.compiled import needs_source
from tests.kit.sim.pinned import pin_bug
from tests.kit.sim.runner import first_violation
from tests.kit.sim.server.cluster import ServerCluster

BUGS = {}
SEEDS = range(3000)


def inject(seed, *needs):
    """Declare a function that injects a bug. `seed` has found it and is tried first. After it, only seeds are
    tried that have the features and faults in `needs`."""

    def declare(function):
        BUGS[function.__name__] = function, seed, needs
        return function

    return declare


def unaware_of(flag, owner, function, *arguments):
    """Call a function while an attribute is False."""
    with patch.object(owner, flag, False):
        return function(*arguments)


def wrap_watch(monkeypatch, wrapper):
    original = Route.__init__

    def init(route, command):
        original(route, command)
        if command.name == "watch":
            route.handler = lambda call: wrapper(command.handler, call)

    monkeypatch.setattr(Route, "__init__", init)


@inject(20)
def an_aborted_job_loses_its_writes_so_far_and_goes_on(monkeypatch):
    original = Job.suspend

    def suspend(job):
        view = job.jobs.view
        try:
            original(job)
        except Aborted:
            if not (job.writes and view.writable):
                raise
            while view.depth:
                view.undo()
            view.read_as(Reader())
            raise KvError(job.fault.fault) from None

    monkeypatch.setattr(Job, "suspend", suspend)


@inject(30, "watch")
def watch_waits_only_for_writes_to_the_record_of_its_key(monkeypatch):
    def watch(handler, call):
        with patch.object(View, "depend_on_all"):
            return handler(call)

    wrap_watch(monkeypatch, watch)


@inject(14, "watch")
def watch_misses_the_writes_of_a_suspended_job(monkeypatch):
    beside_job, touch = pauses._beside_job, Databases.touch
    monkeypatch.setattr(
        pauses, "_beside_job", lambda session, route: route.name == "watch" or beside_job(session, route)
    )
    monkeypatch.setattr(Databases, "touch", lambda self, name: unaware_of("in_job", self, touch, self, name))
    wrap_watch(monkeypatch, lambda handler, call: unaware_of("in_job", call.databases, handler, call))


@inject(685, "disconnects")
def a_client_that_dies_takes_the_arguments_of_its_suspended_command(monkeypatch):
    original = RemoteClient.cancel

    def cancel(client):
        blocked = client.session.blocked
        if isinstance(blocked, Suspended) and blocked.job.writes and not client.follower.link.closed:
            client.session.call.argv = []
        else:
            original(client)

    is_harmless = dispatch._is_harmless
    monkeypatch.setattr(RemoteClient, "cancel", cancel)
    monkeypatch.setattr(
        dispatch, "_is_harmless", lambda route, error: not isinstance(error, KvError) or is_harmless(route, error)
    )


@inject(141, "large")
def a_batch_is_refused_for_the_size_of_all_its_requests(monkeypatch):
    original = Executor._propose

    def propose(executor, batch, *rest):
        if batch.size_bytes > 2 * executor.view.most_bytes:
            executor.view.check_size(batch.exact_bytes() // 2)
        original(executor, batch, *rest)

    monkeypatch.setattr(Executor, "_propose", propose)
    # Only the executor looks at the size, after a whole turn.
    is_large = View.batch_is_large.fget
    by_executor = property(lambda view: is_large(view) and sys._getframe(1).f_code is Executor.settle.__code__)
    monkeypatch.setattr(View, "batch_is_large", by_executor)


@inject(1, "tracking")
def an_invalidation_overtakes_the_reply_of_a_job(monkeypatch):
    monkeypatch.setattr(UnsentReads, "hold", lambda self, key: False)


@inject(1323, "tracking")
def the_reply_to_a_forwarded_write_overtakes_its_invalidation(monkeypatch):
    monkeypatch.setattr(UnsentReads, "wait_for", lambda self, fence, then: False)


@inject(15, "tracking")
def with_noloop_the_own_write_ends_the_tracking_of_a_later_read(monkeypatch):
    original = Tracking._invalidate

    def invalidate(self, key, origin):
        original(self, key, origin)
        self.keys.pop(key)

    monkeypatch.setattr(Tracking, "_invalidate", invalidate)


@inject(1, "tracking")
def client_caching_yes_does_not_last_until_the_read(monkeypatch):
    monkeypatch.setattr(TrackingOptions, "caches", property(lambda self: not self.optin))


@inject(1, "tracking")
def invalidations_are_not_redirected(monkeypatch):
    original = Tracking._send
    monkeypatch.setattr(Tracking, "_send", lambda self, to, *rest: to.tracking.redirect or original(self, to, *rest))


@inject(3, "administration")
def every_node_counts_its_clients_from_the_same_number(monkeypatch):
    monkeypatch.setattr("elastickv.process.first_id._FIRST_IDS", range(1))


@inject(24, "databases", "transfer")
def a_job_that_is_dropped_leaves_its_client_in_another_database(monkeypatch):
    original = Session.use_settings
    monkeypatch.setattr(Session, "use_settings", lambda self, settings: original(self, (self.call.db, *settings[1:])))


@inject(84, "documents")
def an_array_in_parts_does_not_count_the_new_elements_of_a_run(monkeypatch):
    original = StoredArray.replace

    def replace(array, index, runs):
        if len(runs) != 1 or not len(array) or runs[0][0] != array.run_at(index).id:
            original(array, index, runs)

    monkeypatch.setattr(StoredArray, "replace", replace)


@inject(1214, "documents")
def a_refused_command_has_already_written_parts_of_its_document(monkeypatch):
    original = Parts.put

    def put(parts, key, data):
        original(parts, key, data)
        if parts.incarnation:
            parts.write()

    monkeypatch.setattr(Parts, "put", put)


@inject(8, "users")
def a_node_logs_clients_in_without_a_confirmation(monkeypatch):
    original = Access.admits

    def admits(access, argv):
        user = access._session.state.users.get(argv[1]) if argv[0] == b"AUTH" else None
        return (user is not None and user.accepts_password(argv[2])) or original(access, argv)

    monkeypatch.setattr(Access, "admits", admits)


# -- the test ---------------------------------------------------------------------------------------------------------


def clusters(name):
    _, seed, needs = BUGS[name]
    yield ServerCluster(seed)
    yield from (one for one in map(ServerCluster, SEEDS) if {*one.features, *one.profile.faults}.issuperset(needs))


@pytest.mark.timeout(1800)
@needs_source
@pytest.mark.parametrize("name", BUGS)
def test_the_simulation_finds_the_bug(name):
    with pytest.MonkeyPatch.context() as monkeypatch:
        BUGS[name][0](monkeypatch)
        found = first_violation(clusters(name))
    assert found is not None, f"{name} was not noticed in {len(SEEDS)} seeds"
    assert first_violation([ServerCluster(found[0])]) is None, "the seed also fails without the bug"
    pin_bug(BUGS[name][0], found[0])
