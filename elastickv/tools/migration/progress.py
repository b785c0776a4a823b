"""Shows from time to time how far a long run has come."""

from __future__ import annotations

import time

from elastickv.long_work import Kind, Work
from elastickv.observability.texts import age_text
from elastickv.tools.frame import Show

SECONDS_BETWEEN_REPORTS = 5.0


class Progress:
    def __init__(self, show: Show, total: int = 0) -> None:
        """`total` is the expected amount of work in any unit, or 0 if it is unknown."""
        self._show = show
        self._total = total
        self._work = Work(Kind.RESTORE)  # only for its estimate of the remaining time
        self._work.begin_step("", total)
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

    def estimate(self, done: int) -> str:
        """Return a text such as " (24 %), 3 minutes left"; empty if the total is unknown."""
        if not self._total:
            return ""
        self._work.move_to(done, self._total)
        left = self._work.progress().seconds_left
        return f" ({min(100 * done // self._total, 100)} %)" + ("" if left is None else f", {age_text(left)} left")

    def keys_text(self, text: str, done: int) -> str:
        return f"{text}, of about {self._total}{self.estimate(done)}" if self._total else text

    def of_keys(self, text: str, done: int) -> None:
        self(self.keys_text(text, done))
