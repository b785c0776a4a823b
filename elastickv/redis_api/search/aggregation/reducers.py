"""The reducers of GROUPBY. Each group has one object for each REDUCE, which sees the rows of the group one by one."""

from __future__ import annotations

import math
from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.expressions.effort import VALUE_BYTES, ResourceMeter
from elastickv.redis_api.search.expressions.values import Row, Single, Value, as_number, elements_of, property_name
from elastickv.redis_api.search.schema.arguments import Arguments, not_supported, shown

MAX_SAMPLED: Final = 1000


@dataclass(slots=True)
class Reduction:
    """One REDUCE."""

    make: Callable[[Reduction, ReducerContext], Reducer]
    name: bytes
    """The name of the property that gets the result."""
    property: bytes | None = None
    by: bytes | None = None
    descending: bool = False
    number: float = 0.0
    """The quantile, or the size of the sample."""


@dataclass(frozen=True, slots=True)
class ReducerContext:
    effort: ResourceMeter
    random: Random
    sorted: Callable[[list[float]], list[float]]


class Reducer(ABC):
    def __init__(self, reduction: Reduction, tools: ReducerContext) -> None:
        self.reduction = reduction
        self.tools = tools

    @abstractmethod
    def add(self, row: Row) -> None: ...

    @abstractmethod
    def result(self) -> Value: ...

    def replace(self, old: Value, new: Value) -> None:
        """Count the memory of a value that is kept instead of another."""
        effort = self.tools.effort
        effort.hold(effort.size_of(new) - effort.size_of(old))


class _OfValues(Reducer):
    """A reducer that takes each element of an array as a value, and skips null."""

    def add(self, row: Row) -> None:
        assert self.reduction.property is not None
        value = row.get(self.reduction.property)
        if isinstance(value, tuple):
            for element in self.tools.effort.paced(value):
                self.add_value(element)
        elif value is not None:
            self.add_value(value)

    @abstractmethod
    def add_value(self, value: Single) -> None: ...


class _Count(Reducer):
    count = 0.0

    def add(self, row: Row) -> None:
        self.count += 1

    def result(self) -> Value:
        return self.count


class _ToList(_OfValues):
    def __init__(self, reduction: Reduction, tools: ReducerContext) -> None:
        super().__init__(reduction, tools)
        self.distinct: dict[Single, None] = {}

    def add_value(self, value: Single) -> None:
        effort = self.tools.effort
        effort.use(value)
        value = grouping_key(value)
        if value not in self.distinct:
            effort.hold(effort.size_of(value))
            self.distinct[value] = None

    def result(self) -> Value:
        return tuple(self.tools.effort.paced(self.distinct))


class _CountDistinct(_ToList):
    def result(self) -> Value:
        return float(len(self.distinct))


class _Sum(_OfValues):
    count = 0
    sum = 0.0

    def add_value(self, value: Single) -> None:
        number = as_number(value)
        if number is not None:
            self.count += 1
            self.sum += number

    def result(self) -> Value:
        return self.sum


class _Average(_Sum):
    def result(self) -> Value:
        return self.sum / self.count if self.count else math.nan


class _Deviation(_OfValues):
    """The standard deviation of a sample, by Welford's method."""

    count = 0
    mean = squares = 0.0

    def add_value(self, value: Single) -> None:
        number = as_number(value)
        if number is not None:
            self.count += 1
            difference = number - self.mean
            self.mean += difference / self.count
            self.squares += difference * (number - self.mean)

    def result(self) -> Value:
        return math.sqrt(abs(self.squares) / (self.count - 1)) if self.count > 1 else 0.0


class _Extreme(_OfValues):
    """MIN and MAX. Texts count only if the group has no number."""

    best: Single | None = None

    def add_value(self, value: Single) -> None:
        self.tools.effort.use(value)
        number = as_number(value)
        value = value if number is None else number
        if value == value and (self.best is None or _precedes(value, self.best, self.reduction.descending)):
            self.replace(self.best, value)
            self.best = value

    def result(self) -> Value:
        return self.best


class _Quantile(_OfValues):
    """The least number that is at least as large as this share of all numbers."""

    def __init__(self, reduction: Reduction, tools: ReducerContext) -> None:
        super().__init__(reduction, tools)
        self.numbers: list[float] = []

    def add_value(self, value: Single) -> None:
        number = as_number(value)
        if number is not None and not math.isnan(number):
            self.tools.effort.hold(VALUE_BYTES)
            self.numbers.append(number)

    def result(self) -> Value:
        rank = math.ceil(round(self.reduction.number * len(self.numbers), 6))  # 0.07 * 100 is a little more than 7
        return self.tools.sorted(self.numbers)[max(rank, 1) - 1] if self.numbers else math.nan


class _First(Reducer):
    is_empty = True
    value: Value = None
    rank: Single | None = None

    def add(self, row: Row) -> None:
        reduction = self.reduction
        assert reduction.property is not None
        rank = None if reduction.by is None else ordering_key(self.tools.effort.use(row.get(reduction.by)))
        if self.is_empty or (
            rank is not None and (self.rank is None or _precedes(rank, self.rank, reduction.descending))
        ):
            value = row.get(reduction.property)
            self.replace(self.value, value)
            self.replace(self.rank, rank)
            self.is_empty, self.value, self.rank = False, value, rank

    def result(self) -> Value:
        return self.value


class _Sample(_OfValues):
    def __init__(self, reduction: Reduction, tools: ReducerContext) -> None:
        super().__init__(reduction, tools)
        self.count = 0
        self.sample: list[Single] = []

    def add_value(self, value: Single) -> None:
        self.count += 1
        if len(self.sample) < self.reduction.number:
            self.tools.effort.hold(self.tools.effort.size_of(value))
            self.sample.append(value)
        elif (place := self.tools.random.randrange(self.count)) < len(self.sample):
            self.replace(self.sample[place], value)
            self.sample[place] = value

    def result(self) -> Value:
        return tuple(self.sample)


def grouping_key(value: Single) -> Single:
    """Return a dict key for a value. Each nan becomes the same object, which a dict finds by its identity."""
    return value if value == value else math.nan


def ordering_key(value: Value) -> Single | None:
    """Return the sort key of a value: for an array its first element, and None for null, nan or an empty array."""
    first = next(iter(elements_of(value)), None)
    return first if first == first else None


def _precedes(value: Single, other: Single, descending: bool) -> bool:
    """Numbers precede texts in both directions."""
    if isinstance(value, bytes):
        return isinstance(other, bytes) and (value > other if descending else value < other)
    return isinstance(other, bytes) or (value > other if descending else value < other)


_REDUCERS: Final[dict[bytes, Callable[[bytes], Reduction]]] = {
    b"COUNT": partial(Reduction, _Count),
    b"COUNT_DISTINCT": partial(Reduction, _CountDistinct),
    b"COUNT_DISTINCTISH": partial(Reduction, _CountDistinct),
    b"SUM": partial(Reduction, _Sum),
    b"MIN": partial(Reduction, _Extreme),
    b"MAX": partial(Reduction, _Extreme, descending=True),
    b"AVG": partial(Reduction, _Average),
    b"STDDEV": partial(Reduction, _Deviation),
    b"QUANTILE": partial(Reduction, _Quantile),
    b"TOLIST": partial(Reduction, _ToList),
    b"FIRST_VALUE": partial(Reduction, _First),
    b"RANDOM_SAMPLE": partial(Reduction, _Sample),
}


def read_reduction(arguments: Arguments) -> Reduction:
    """Read what follows REDUCE."""
    if arguments.peek() == b"COLLECT":
        raise not_supported(b"the reducer COLLECT")
    function = arguments.choice(b"REDUCE", _REDUCERS)
    option = b"REDUCE " + function
    words = [property_name(word) for word in arguments.counted(option, 4)]
    if arguments.accept(b"AS"):
        name = property_name(arguments.value(b"AS"))
    else:
        name = b"__generated_alias" + (function + b",".join(words)).lower()
    reduction, own = _REDUCERS[function](name), Arguments(words)
    if function != b"COUNT":
        reduction.property = own.value(option)
    if function == b"QUANTILE":
        reduction.number = own.real(option, 0, 1)
    elif function == b"RANDOM_SAMPLE":
        reduction.number = own.integer(option, 0, MAX_SAMPLED)
    elif function == b"FIRST_VALUE" and own.accept(b"BY"):
        reduction.by = own.value(b"BY")
        reduction.descending = not own.accept(b"ASC") and own.accept(b"DESC")
    if own:
        raise RedisError(b"ERR Unknown argument %b in %b" % (shown(words[own.at]), option))
    return reduction
