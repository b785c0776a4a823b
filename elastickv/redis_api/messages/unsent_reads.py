"""Holds an invalidation back until the client has the reply that it concerns.

If the invalidation came first, the client would cache the outdated value of the reply for good. Each key is held once,
so the memory depends on the client's requests and not on the number of changes.

The reply to a forwarded write travels on another connection than its invalidations, and may overtake them. Then the
client would read its own old value from its cache. So the leader sends a *fence* behind the invalidations, and the
reply waits for it.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable


class _Request:
    __slots__ = ("all_changed", "changed", "is_sent", "keys")

    def __init__(self) -> None:
        self.keys: list[bytes] = []
        self.changed: dict[bytes, None] = {}
        self.all_changed = False
        self.is_sent: Callable[[], bool] | None = None


class UnsentReads:
    """The requests of one tracking client whose replies are not sent yet, with their keys."""

    def __init__(self, invalidate: Callable[[list[bytes] | None], None]) -> None:
        """`invalidate` sends an invalidation of some keys, or of all keys if its argument is None."""
        self.requests: deque[_Request] = deque()
        self.runs_script = False
        """The leader may report further keys of the present request."""
        self._invalidate = invalidate
        self._present: _Request | None = None
        self._last: dict[bytes, _Request] = {}
        self._fences: list[bytes] = []
        """The fences of the present request that have arrived."""
        self._awaited: tuple[bytes, Callable[[], None]] | None = None

    def add(self, keys: list[bytes]) -> None:
        """Note keys of the request that is being executed or forwarded."""
        if self._present is None:
            self._present = _Request()
            self.requests.append(self._present)
        for key in keys:
            if self._last.get(key) is not self._present:
                self._last[key] = self._present
                self._present.keys.append(key)

    def end_request(self, is_sent: Callable[[], bool] | None = None) -> None:
        """End the present request. `is_sent` tells whether its reply has been sent; None means that it already has."""
        if self._present is not None:
            self._present.is_sent = is_sent
        self._present, self.runs_script = None, False
        self._fences.clear()

    def hold(self, key: bytes) -> bool:
        """Invalidate the key after the last reply that concerns it. Return False if there is none."""
        request = self._last.get(key)
        if request is not None:
            request.changed[key] = None
        return request is not None

    def hold_all(self) -> None:
        for request in self.requests:
            request.all_changed = True
        self.stop_waiting()

    def wait_for(self, fence: bytes, then: Callable[[], None]) -> bool:
        """Return False if the reply to the present request may be sent now. Otherwise `then` is called later.

        A fence can only be lost together with invalidations, and then all keys are invalidated."""
        if fence in self._fences or self._present is None or self._present.all_changed:
            return False
        self._awaited = fence, then
        return True

    def take_fence(self, fence: bytes) -> None:
        if self._awaited is not None and self._awaited[0] == fence:
            self.stop_waiting()
        elif self._present is not None:
            self._fences.append(fence)

    def stop_waiting(self) -> None:
        awaited, self._awaited = self._awaited, None
        if awaited is not None:
            asyncio.get_running_loop().call_soon(awaited[1])

    def release(self) -> None:
        """Send the invalidations that were held for replies which are now sent. Call this after sending replies."""
        all_changed = False
        while self.requests:
            request = self.requests[0]
            if request is self._present or (request.is_sent is not None and not request.is_sent()):
                break
            self.requests.popleft()
            for key in request.keys:
                if self._last[key] is request:
                    del self._last[key]
            for key in request.changed:
                self._invalidate([key])
            all_changed |= request.all_changed
        if all_changed:
            self._invalidate(None)
