"""Shows from time to time how far a long run has come."""

from __future__ import annotations

import time

from elastickv.tools.frame import Show

SECONDS_BETWEEN_REPORTS = 5.0


class Progress:
    def __init__(self, show: Show) -> None:
        self._show = show
        self._last = time.monotonic()

    def due(self) -> bool:
        """Report whether the next line should be shown now."""
        if time.monotonic() - self._last < SECONDS_BETWEEN_REPORTS:
            return False
        self._last = time.monotonic()
        return True

    def __call__(self, text: str) -> None:
        if self.due():
            self._show(text)
