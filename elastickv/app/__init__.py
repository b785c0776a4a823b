"""Runs a node as a process. `parts` builds the node, `node` starts and stops it, `credentials` handles SIGHUP, and
`figures` feeds the metrics and the console."""

from __future__ import annotations

import asyncio
import gc
import logging
import os
import signal
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import uvloop

from elastickv.app.node import Node, StartError
from elastickv.config import Settings
from elastickv.dynamodb_api.http.signing import CredentialsError
from elastickv.errors import KvError
from elastickv.network.tls import TlsError
from elastickv.process import allocator, descriptors
from elastickv.process.watchdog import Watchdog
from elastickv.storage import damage
from elastickv.storage.data_dir import DataDirectoryError

__all__ = ["Node", "StartError", "run"]

_log = logging.getLogger(__name__)

_WORKER_THREADS = 64


async def _serve(settings: Settings, load: Callable[[], Settings]) -> int:
    loop = asyncio.get_running_loop()
    # Each backup, digest and snapshot may keep a thread for hours. Threads are only started when they are needed.
    loop.set_default_executor(ThreadPoolExecutor(_WORKER_THREADS, thread_name_prefix="asyncio"))
    damage.check_after_crash(settings.raft.data_dir, settings.raft.id)
    damage.note_crashes(settings.raft.data_dir)
    node = Node(settings, loop)
    damage.note_crashes(settings.raft.data_dir)  # at the first start, the directory exists only now
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, node.request_stop)
    loop.add_signal_handler(signal.SIGHUP, node.reload_credentials, load)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGHUP})  # cli has blocked it
    watchdog = Watchdog(settings.node.watchdog_timeout)
    try:
        await node.start()
        watchdog.start()
        node.hidden_space.start()
        # The objects made so far live as long as the process, so the garbage collector need not visit them again.
        gc.collect()
        gc.freeze()
        await node.stop_requested.wait()
    finally:
        await node.stop()
        watchdog.stop()
    if node.failed:
        _log.error("stopped: %s", node.failed)
        return 1
    return 0


def run(settings: Settings, load: Callable[[], Settings]) -> int:
    """Run a node until it is asked to stop, and return the exit code. `load` loads the settings again, for SIGHUP."""
    allocator.configure()
    descriptors.raise_limit()
    # The event loop resolves host names on these threads. With the default of 4, some names that get no answer would
    # block the connections to all other members.
    os.environ.setdefault("UV_THREADPOOL_SIZE", "16")
    try:
        return uvloop.run(_serve(settings, load))
    except (StartError, DataDirectoryError, CredentialsError, TlsError) as error:
        _log.error("%s", error)
        return 1
    except KvError as error:
        _log.error("the node cannot start: %s", error)
        return 1
