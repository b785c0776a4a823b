"""Counts what has happened to the keys or items, and says it."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from enum import Enum
from typing import Final

from elastickv.tools.frame import Show
from elastickv.tools.losses import Losses
from elastickv.tools.migration.progress import Progress

_NAMES_SHOWN: Final = 5
_LONGEST_NAME: Final = 300


class Outcome(Enum):
    """The values are the words after a run, and after a dry run."""

    RESTORED = ("restored", "would be restored")
    REPLACED = ("replaced by their old values", "would be replaced by their old values")
    DELETED = ("deleted", "would be deleted")
    KEPT = ("left as they are, because they exist", "would be left as they are, because they exist")
    EXPIRED = ("not restored, because they have expired", "would not be restored, because they have expired")
    REFUSED = ("refused by the cluster", "would be refused by the cluster")


class Report:
    def __init__(self, show: Show, *, dry_run: bool, accepted_losses: Iterable[str] = ()) -> None:
        self.show, self.dry_run = show, dry_run
        self.losses = Losses(accepted_losses)
        self.counts: Counter[Outcome] = Counter()
        self.changes = False
        """Something was changed, or would be."""
        self._progress = Progress(show)
        self._places: dict[str, Counter[Outcome]] = defaultdict(Counter)
        self._names: dict[tuple[str, Outcome], list[str]] = defaultdict(list)

    def note(self, place: str, outcome: Outcome, name: Callable[[], str]) -> None:
        """Count a key of a database, or an item of a table."""
        self.counts[outcome] += 1
        self._places[place][outcome] += 1
        self.changes |= outcome in (Outcome.RESTORED, Outcome.REPLACED, Outcome.DELETED)
        if len(names := self._names[place, outcome]) < _NAMES_SHOWN:
            text = name()
            names.append(text if len(text) <= _LONGEST_NAME else f"{text[:_LONGEST_NAME]}…")
        self.show_progress(place)

    def show_progress(self, place: str) -> None:
        if self._progress.due():
            self.show(f"working on the {place}; {self.counts.total()} are done in all")

    def summarize(self) -> None:
        for place, counts in self._places.items():
            self.show(f"{place}:")
            for outcome in filter(counts.get, Outcome):
                names = self._names[place, outcome]
                more = ", …" if counts[outcome] > len(names) else ""
                self.show(f"  {counts[outcome]} {outcome.value[self.dry_run]}: {', '.join(names)}{more}")
        for line in self.losses.lines():
            self.show(line)
