"""The recorded baseline of each case of a benchmark, and the decision whether a case has become more expensive.

A figure is a cost that does not depend on the speed of the machine. It is a *loss* if it exceeds its baseline by more
than its noise, and a *gain* if the baseline exceeds the figure by as much. Recording replaces a baseline only after a
loss or a gain. So small losses add up against the same baseline until they are noticed.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from pathlib import Path

Figures = Mapping[str, float]
"""The costs of one case, by the name of the measure."""


@dataclass(frozen=True, slots=True)
class Noise:
    """How much two measurements of the same code may differ."""

    factor: float
    spare: float = 0

    def ceiling(self, figure: float) -> float:
        return figure * self.factor + self.spare


class Baselines:
    def __init__(self, file: Path, noise: Mapping[str, Noise]) -> None:
        """`noise` has an entry for each measure."""
        self._file = file
        self._noise = noise
        self.recorded: dict[str, dict[str, float]] = json.loads(file.read_text()) if file.exists() else {}
        self._measured: dict[str, dict[str, float]] = {}

    def add(self, case: str, figures: Figures) -> None:
        """Take a measurement. The least figure of all attempts counts, because disturbances only add to a cost."""
        least = self._measured.setdefault(case, {})
        for measure, figure in figures.items():
            least[measure] = min(figure, least.get(measure, figure))

    def _compared(self, case: str) -> list[tuple[str, float, float]]:
        """Return each measure that has a baseline, with its figure and that baseline."""
        recorded = self.recorded.get(case, {})
        return [(name, figure, recorded[name]) for name, figure in self._measured[case].items() if name in recorded]

    def losses(self, case: str) -> list[str]:
        """Return the measures with a loss. Measure such a case again before `conclude`."""
        return [name for name, figure, baseline in self._compared(case) if figure > self._noise[name].ceiling(baseline)]

    def _gains(self, case: str) -> list[str]:
        return [name for name, figure, baseline in self._compared(case) if baseline > self._noise[name].ceiling(figure)]

    def _missing(self, case: str) -> list[str]:
        return [measure for measure in self._measured[case] if measure not in self.recorded.get(case, {})]

    def agrees(self, case: str, figures: Figures) -> bool:
        """Whether each figure has a baseline, and is neither a loss nor a gain."""
        recorded = self.recorded.get(case, {})
        return all(
            name in recorded and max(figure, recorded[name]) <= self._noise[name].ceiling(min(figure, recorded[name]))
            for name, figure in figures.items()
        )

    def record_missing(self, case: str) -> None:
        """Write the first baselines of a case at once, so that an interrupted run keeps them."""
        self._record(case, self._missing(case))

    def forget_all_but(self, cases: Collection[str]) -> None:
        """Remove the baselines of cases that no longer exist."""
        self.recorded = {case: figures for case, figures in self.recorded.items() if case in cases}
        self._write()

    def _record(self, case: str, measures: list[str]) -> None:
        for measure in measures:
            self.recorded.setdefault(case, {})[measure] = float(f"{self._measured[case][measure]:.4g}")
        if measures:
            self._write()

    def _write(self) -> None:
        """Each case is one line, so that a diff shows what has changed."""
        lines = [f"{json.dumps(case)}: {json.dumps(figures)}" for case, figures in sorted(self.recorded.items())]
        unfinished = self._file.with_suffix(".unfinished")
        unfinished.write_text("{\n" + ",\n".join(lines) + "\n}\n")
        unfinished.replace(self._file)

    def conclude(self, record_command: str, *, record: bool) -> int:
        """Print what differs from the baselines, record it if that is wanted, and return the exit code."""
        missing, losses, gains = (
            [case for case in self._measured if differs(case)] for differs in (self._missing, self.losses, self._gains)
        )
        for case in self._measured:
            lost, gained = self.losses(case), self._gains(case)
            for measure, figure, baseline in self._compared(case):
                if measure in lost + gained:
                    print(
                        f"{'LOSS' if measure in lost else 'gain'}: {case}: {measure} is {figure:.4g}; "
                        f"the baseline is {baseline:.4g}, and the ceiling {self._noise[measure].ceiling(baseline):.4g}"
                    )
            if record:
                self._record(case, [*self._missing(case), *lost, *gained])
            elif case in missing:
                print(f"NO BASELINE: {case}")
        print(
            f"Cases: {len(self._measured)}; with a loss: {len(losses)}; with a gain: {len(gains)}; "
            f"without a baseline: {len(missing)}."
        )
        if record:
            print(f"The baselines are in {self._file}.")
        elif missing or losses or gains:
            print(f"To record new cases, gains, and losses that are worth their price, run: {record_command}")
        return int(not record and bool(missing or losses))
