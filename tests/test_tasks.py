"""Work on a thread ends before the task that has started it."""

import asyncio
import threading

import pytest

from elastickv.process.tasks import cancel, on_thread


async def test_the_caller_gets_the_result_or_the_error():
    assert await on_thread(threading.Event(), int, "7") == 7
    with pytest.raises(ValueError, match="seven"):
        await on_thread(threading.Event(), int, "seven")


async def test_a_cancelled_caller_waits_for_the_work_and_its_error_is_not_logged():
    loop = asyncio.get_running_loop()
    began, stop, was_stopped, logged = asyncio.Event(), threading.Event(), [], []
    loop.set_exception_handler(lambda _, context: logged.append(context["message"]))

    def work():
        loop.call_soon_threadsafe(began.set)
        was_stopped.append(stop.wait(60))
        raise InterruptedError

    caller = asyncio.create_task(on_thread(stop, work))
    await began.wait()
    await cancel(caller)
    assert caller.cancelled()
    assert (was_stopped, logged) == ([True], [])
