"""Lets a command wait until its keys are in the page cache (`kv.disk_waits`), so that no other client waits with it.

A read is simply interrupted at a cold record. A write, a script or a transaction cannot be, so its keys are read once
before it begins. If it needs further records, such as the elements of a list, it runs as a job, which gives way at a
cold record or sleeps (`jobs.WriteJob`).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice

from elastickv.errors import NotServing
from elastickv.kv.interruptions import Cold, TooLong
from elastickv.kv.views.view import NO_ATTEMPT, READ_ATTEMPT
from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.execution.session import AwaitsDisk, Call
from elastickv.redis_api.values.collections import elements, incarnation_of, member_key
from elastickv.redis_api.values.kinds import KINDS
from elastickv.redis_api.values.records import parse
from elastickv.thresholds import THRESHOLDS


def awaiting(cold: Cold, route: Route, argv: list[bytes]) -> AwaitsDisk:
    waiting = AwaitsDisk(cold.wanted)
    waiting.route, waiting.original, waiting.spent_ns = route, argv, 0
    return waiting


def _keys_of(route: Route | None, argv: list[bytes]) -> list[bytes]:
    if route is None or not route.accepts(len(argv)):
        return []
    return route.command.keys_of(argv)


def _physical_keys(call: Call, commands: Iterable[list[bytes]]) -> Iterator[bytes]:
    routes, db = call.session.state.routes, call.db
    for argv in commands:
        for key in _keys_of(routes.get(argv), argv):
            yield db.physical(key)


def expect_keys(call: Call) -> None:
    """Have all keys of the present command fetched together, if one of its reads needs the disk."""
    if call.view.cold.is_active and len(call.argv) > 2:  # else the generator would cost each command of a script
        call.view.expect(_physical_keys(call, [call.argv]))


def add_later_keys(call: Call, waiting: AwaitsDisk, backlog: Iterable[object]) -> None:
    """Let a command that waits for the disk also fetch the keys of the next commands of its pipeline."""
    if not waiting.wanted:
        return
    commands = [entry for entry in islice(backlog, THRESHOLDS.fetched_ahead_commands) if isinstance(entry, list)]
    keys = islice(_physical_keys(call, commands), max(0, THRESHOLDS.fetched_ahead_keys - len(waiting.wanted)))
    waiting.wanted += [key for key in keys if not call.view.is_in_memory(key)]


def read_keys(call: Call, commands: list[list[bytes]]) -> bool:
    """Read the keys of these commands, and the members that they name. Raises Cold. Returns whether that is all that
    the commands can need, because no key has further records."""
    view = call.view
    dependency = view.dependency
    view.begin_attempt(READ_ATTEMPT)
    try:
        view.expect(_physical_keys(call, commands))
        routes = call.session.state.routes
        is_all = True
        for argv in view.counted(commands):
            is_all = _read_keys_of(call, routes.get(argv), argv) and is_all
        return is_all
    except (TooLong, NotServing):
        return False
    finally:
        view.reader.attempt, view.dependency = NO_ATTEMPT, dependency


def _read_keys_of(call: Call, route: Route | None, argv: list[bytes]) -> bool:
    db, view = call.db, call.view
    is_all = True
    for key in _keys_of(route, argv):
        physical = db.physical(key)
        raw = view.get(physical)
        incarnation = None if raw is None else incarnation_of(raw)
        is_all = is_all and incarnation is None
        if db.may_be_indexed(key, 0) and route is not None and route.write:
            is_all = False
            for record in call.databases.indexing.with_records(physical):
                view.get(record)
        if raw is None or incarnation is None or route is None or not route.command.members.first:
            continue
        infix = KINDS[parse(physical, raw).type].members_infix
        if infix is not None:
            prefix = elements(incarnation) + infix
            members = route.command.members.of(argv)[: THRESHOLDS.fetched_ahead_keys]
            member_keys = [member_key(view, prefix, member) for member in members]
            view.expect(member_keys)
            for member in member_keys:
                view.get(member)
    return is_all
