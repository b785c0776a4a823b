"""The samples of a run of `make bench`, which are saved as they come."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import asdict, dataclass, field
from pathlib import Path
from statistics import median

from tests.bench.comparing.measuring import Sample

Figure = Callable[[Sample], float | None]


def rate(sample: Sample) -> float:
    return sample.per_second


def latency(sample: Sample) -> float | None:
    return sample.median_ms


def p99(sample: Sample) -> float | None:
    return sample.p99_ms


def cpu(sample: Sample) -> float:
    """Of the leader, or of the reference."""
    return sample.cpu_us[0]


@dataclass(slots=True)
class Results:
    version: str
    """The output of `elastickv version`."""
    cores: int
    rounds: int
    seconds: float | None = None
    """The duration of each measurement, if it was not that of its row."""
    others_percent: float | None = None
    """The part of the machine's CPU time that other programs used. It is known at the end of the run."""
    samples: dict[str, dict[int, Sample]] = field(default_factory=dict)
    """By series and round."""
    failures: list[str] = field(default_factory=list)

    def values(self, figure: Figure, series: str) -> list[float]:
        return [value for sample in self.samples.get(series, {}).values() if (value := figure(sample)) is not None]

    def median(self, figure: Figure, series: str) -> float | None:
        found = self.values(figure, series)
        return median(found) if found else None

    def ratios(self, figure: Figure, series: str, other: str) -> list[float]:
        """One for each round, because the speed of the machine changes between them."""
        ours, theirs = self.samples.get(series, {}), self.samples.get(other, {})
        pairs = [(figure(ours[number]), figure(theirs[number])) for number in ours.keys() & theirs.keys()]
        return [one / another for one, another in pairs if one and another]

    def ratio(self, figure: Figure, series: str, other: str) -> float | None:
        found = self.ratios(figure, series, other)
        return median(found) if found else None

    def save(self, path: Path) -> None:
        unfinished = path.with_name(path.name + ".new")
        unfinished.write_text(json.dumps(asdict(self)))
        unfinished.replace(path)

    @classmethod
    def load(cls, path: Path) -> Results:
        saved = json.loads(path.read_text())
        saved["samples"] = {
            series: {int(number): Sample(**(one | {"cpu_us": tuple(one["cpu_us"])})) for number, one in rounds.items()}
            for series, rounds in saved["samples"].items()
        }
        return cls(**saved)
