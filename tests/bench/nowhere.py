"""Measurements without sockets."""

import asyncio
import gc
import time

GROUPS = 100
ROUNDS = 40


async def microseconds(connections, make_request, conclude) -> float:
    """The CPU time per request. In a turn, each connection receives one; then `conclude` is called."""
    groups = [[make_request() for _ in connections] for _ in range(GROUPS)]
    best = [float("inf")] * GROUPS
    for _ in range(ROUNDS):
        await asyncio.sleep(0)  # let a node renew its lease
        gc.collect()
        gc.disable()
        for group, requests in enumerate(groups):
            started = time.thread_time()
            for connection, request in zip(connections, requests, strict=True):
                connection.data_received(request)
            conclude()
            best[group] = min(best[group], time.thread_time() - started)
        gc.enable()
    return sum(sorted(best)[: GROUPS // 2]) / (GROUPS // 2) / len(connections) * 1e6


class Nowhere:
    """Counts the bytes that are written to it."""

    def __init__(self) -> None:
        self.written = 0

    def write(self, data: bytes) -> None:
        self.written += len(data)

    def get_extra_info(self, name: str) -> None:
        return None

    def set_write_buffer_limits(self, high: int) -> None:
        pass

    def get_write_buffer_size(self) -> int:
        return 0

    def is_closing(self) -> bool:
        return False

    def pause_reading(self) -> None:
        pass

    def resume_reading(self) -> None:
        pass

    def can_write_eof(self) -> bool:
        return False

    def close(self) -> None:
        pass

    abort = close
