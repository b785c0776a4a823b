"""Imports from a running server or Redis Cluster: copies, follows, catches up, and compares."""

from __future__ import annotations

import sys
from collections import Counter, defaultdict
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from typing import Final

import redis

from elastickv.tools.frame import Show
from elastickv.tools.migration.comparison import Comparison, libraries
from elastickv.tools.migration.databases import Census, census, counts_in, read, sample
from elastickv.tools.migration.errors import TransferError
from elastickv.tools.migration.expiry import Expiry, postponed, with_postponed_fields
from elastickv.tools.migration.following import Follower, ShardFollowers
from elastickv.tools.migration.progress import Progress
from elastickv.tools.migration.rdb_file import Key
from elastickv.tools.migration.source import Server, Shards
from elastickv.tools.migration.source_indexes import SourceIndexes
from elastickv.tools.migration.turned_off import DisabledTypes

StopRequests = Callable[[], Callable[[], bool]]
"""Starts to accept the operator's request to stop. Returns a function that tells whether the request has come."""

_NOT_EXPIRING: Final = (
    "elastickv: the copied keys do not expire yet; repeat the import with --replace, or keep them as they are with "
    "`elastickv import --finish`\n"
)
_INCOMPLETE: Final = (
    "elastickv: keys are missing, and the copied ones do not expire; repeat the import with --replace\n"
)
_SUSPENDED: Final = "elastickv: until then, no other key of the cluster expires either\n"


def import_server(
    cluster: redis.Redis, given: Server, show: Show, requests: StopRequests, *, replace: bool, with_indexes: bool = True
) -> None:
    """Copy a server and follow it until the operator stops that. Raises TransferError, redis.RedisError and OSError."""
    with ExitStack() as stack:
        shards = Shards(stack.enter_context(closing(given)))
        for server in shards.servers:
            stack.callback(server.close)
        shards.check()
        turned_off = DisabledTypes(cluster)
        for server in shards.servers:
            turned_off.check_server(server)
        indexes = SourceIndexes(cluster, shards.servers if with_indexes else (), show, replace=replace)
        indexes.check(ending="; nothing was written")
        if len(shards.servers) > 1:
            show(f"copying {len(shards.servers)} shards of a Redis Cluster: {', '.join(map(str, shards.servers))}")
        before = census(cluster)
        expiry = Expiry(cluster, str(given), show)
        followers: list[Follower] = []
        try:
            postpones = expiry.is_postponed
            following = ShardFollowers(shards, cluster, indexes, show, replace=replace, postpone_expiry=postpones)
            followers = following.followers
            with closing(following):
                _run(cluster, following, before, show, requests)
            expiry.finish(had_keys=bool(before.counts))
        except BaseException:
            if any(follower.begun for follower in followers):
                sys.stderr.write(_NOT_EXPIRING if all(follower.copied for follower in followers) else _INCOMPLETE)
                sys.stderr.write("" if expiry.is_postponed else _SUSPENDED)
            elif not before.counts:
                with suppress(redis.RedisError):  # `status` shows the suspension then
                    expiry.cancel()
            raise


def _run(cluster: redis.Redis, following: ShardFollowers, before: Census, show: Show, requests: StopRequests) -> None:
    comparison = Comparison("the source", "the cluster")
    for follower in following.followers:
        if follower.primary is None:
            show(f"the primary of the replica {follower.server} cannot be asked, so the replica's own delay is unknown")
    try:
        done = following.copy()
        requested = requests()
        show(f"{done} keys copied; now following the changes")
        following.follow(until=requested)
        show("catching up with the source; press Ctrl-C again to give up")
        goals = {follower: follower.position() for follower in following.followers}
        following.reach(goals)
        show("comparing the cluster with the source")
        # From now on, the cluster only advances to offsets at which the source was read. Then both must be equal,
        # whatever is written meanwhile. That includes expired keys, which only the source deletes.
        for follower in following.followers:
            follower.forwarding.limit(0)
        progress = Progress(show)
        for follower in following.followers:
            following.copy_again(follower)
            _compare_values(cluster, following, follower, comparison, progress)
        _compare_counts(cluster, following, before, comparison)
        for follower in following.followers:  # only clients that still write leave stale keys now
            following.copy_again(follower, in_step=False)
        following.shards.check()
        following.update_indexes()
    except TransferError as error:
        raise following.shards.explain(error) from None
    if following.copied_again:
        show(f"{following.copied_again} times, a JSON document was copied again after an edit")
    for warning in following.rounding.warnings():
        show(warning)
    comparison.conclude(show)
    if any(follower.forwarding.last_write > goal for follower, goal in goals.items()):
        show("warning: clients still write to the source, and their further changes are not copied")


def _compare_values(
    cluster: redis.Redis, following: ShardFollowers, follower: Follower, comparison: Comparison, progress: Progress
) -> None:
    server = follower.server
    info = server.info()
    exact_expiry = server.has_exact_expiry()
    with server.asking("the comparison") as client:
        try:
            chosen = sample(client, counts_in(info), len(following.followers))
            observed = server.observe(chosen, exact_expiry=exact_expiry)
        except (redis.ResponseError, TransferError) as error:
            if not any(text in str(error).lower() for text in ("no permissions", "unknown command")):
                raise
            comparison.note(f"warning: the values of {server} are not compared, because it refuses a command: {error}")
            return
    groups: dict[tuple[int, int], list[Key]] = defaultdict(list)
    for offset, key in observed:
        groups[offset, key.database].append(key)
    for number, ((offset, database), observed_keys) in enumerate(sorted(groups.items())):
        progress(f"comparing the values of {server}: {100 * number // len(groups)} %")
        following.advance({follower: offset})
        keys = [key for key in observed_keys if (database, key.name) not in follower.forwarding.stale.keys]
        for key, copy in zip(keys, read(cluster, database, [key.name for key in keys]), strict=True):
            wanted = key
            if following.postpones_expiry:
                wanted = key._replace(payload=with_postponed_fields(key.payload), expires_ms=postponed(key.expires_ms))
            if not exact_expiry and key.expires_ms and copy and copy.expires_ms:
                wanted = wanted._replace(expires_ms=copy.expires_ms)
            comparison.keys(wanted, copy)


def _compare_counts(cluster: redis.Redis, following: ShardFollowers, before: Census, comparison: Comparison) -> None:
    code: list[bytes] = []
    for follower in following.followers:
        with follower.server.asking("FUNCTION LIST") as client, suppress(redis.ResponseError):  # only since Redis 7
            code += libraries(client)
    infos = {follower: follower.server.info() for follower in following.followers}
    following.advance({follower: info["master_repl_offset"] for follower, info in infos.items()})
    wanted: Counter[int] = Counter()
    for info in infos.values():
        wanted.update({database: count.keys for database, count in counts_in(info).items()})
    found = Counter({database: count.keys for database, count in census(cluster).counts.items()})
    for database in sorted(wanted | found):
        excuse = ""
        if any(number == database for shard in following.followers for number, _ in shard.forwarding.stale.keys):
            excuse = "clients are still editing JSON documents" if found[database] > wanted[database] else ""
        if database in before.counts and found[database] > wanted[database]:
            excuse = f"it had {before.counts[database].keys} before the import"
        comparison.counts(database, wanted[database], found[database], excuse)
    if code:
        comparison.functions(code, libraries(cluster))
