"""Holds an invalidation back until the client has the reply that it concerns.

If the invalidation came first, the client would cache the outdated value of the reply for good. Each key is held once,
so the memory depends on the client's requests and not on the number of changes.
"""

from __future__ import annotations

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

    def hold(self, key: bytes) -> bool:
        """Invalidate the key after the last reply that concerns it. Return False if there is none."""
        request = self._last.get(key)
        if request is not None:
            request.changed[key] = None
        return request is not None

    def hold_all(self) -> None:
        for request in self.requests:
            request.all_changed = True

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
