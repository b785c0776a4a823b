"""The worker thread: order, results and errors."""

import asyncio
import threading
from functools import partial

import pytest

from elastickv.storage.io.threads import Worker


async def test_jobs_are_done_in_order_on_one_other_thread() -> None:
    worker = Worker("worker", asyncio.get_running_loop())
    threads: list[int] = []

    def job(number: int) -> int:
        threads.append(threading.get_ident())
        return number * len(threads)

    answers = await asyncio.gather(*[worker.run(partial(job, number)) for number in range(100)])
    assert answers == [number * (number + 1) for number in range(100)]
    assert len({*threads, threading.get_ident()}) == 2
    worker.stop()


async def test_an_error_is_returned_and_does_not_end_the_thread() -> None:
    worker = Worker("worker", asyncio.get_running_loop())
    with pytest.raises(ZeroDivisionError):
        await worker.run(lambda: 1 / 0)
    assert await worker.run(lambda: 42) == 42
    worker.stop()


async def test_stopping_completes_the_queued_jobs() -> None:
    worker = Worker("worker", asyncio.get_running_loop())
    done: list[int] = []
    jobs = [worker.run(lambda: done.append(1)) for _ in range(100)]
    worker.stop()
    worker.stop()
    assert len(done) == 100
    with pytest.raises(RuntimeError, match="stopping"):
        worker.run(lambda: None)
    await asyncio.gather(*jobs)


def test_a_closed_event_loop_is_not_an_error() -> None:
    loop = asyncio.new_event_loop()
    worker = Worker("worker", loop)
    done: list[int] = []
    worker.run(lambda: done.append(1))
    loop.close()
    worker.stop()
    assert done == [1]
