"""Checks the names that the steps of an aggregation use, adds the steps that are implied, and chains them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from functools import partial
from operator import methodcaller
from random import Random
from typing import TYPE_CHECKING, Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.aggregation import steps
from elastickv.redis_api.search.aggregation.documents import loaded, ordered_field, rows_of, with_all_values
from elastickv.redis_api.search.aggregation.reducers import ReducerContext
from elastickv.redis_api.search.aggregation.syntax import Apply, Filter, Group, Limit, Load, Request, Sort, Step
from elastickv.redis_api.search.expressions.effort import ResourceMeter
from elastickv.redis_api.search.expressions.parser import Evaluate, Expression
from elastickv.redis_api.search.expressions.values import Row
from elastickv.redis_api.search.query.options import MAX_RESULTS, SCORE
from elastickv.redis_api.search.rows.properties import KEY
from elastickv.redis_api.search.schema.arguments import shown
from elastickv.redis_api.search.schema.definition import NUMERIC, TAG, TEXT, Field
from elastickv.redis_api.values.paced_sorting import paced_sorted

if TYPE_CHECKING:
    from elastickv.redis_api.search.execution.searcher import Searcher

SORTED_BY_DEFAULT: Final = 10
"""So many rows are returned after a SORTBY that has neither MAX, nor LIMIT, nor a cursor."""


class Pipeline:
    """The chained steps of an aggregation. Iterating over `rows` executes them, and only then is `total` final."""

    def __init__(self, request: Request, searcher: Searcher, effort: ResourceMeter, random: Random) -> None:
        self.total = steps.Total(searcher.total)
        self._request = request
        self._searcher = searcher
        self._definition = searcher.context.definition
        self._effort = effort
        self._tools = ReducerContext(effort, random, partial(paced_sorted, searcher.context.view))
        self._hits = partial(searcher.each, request.adds_scores)
        self._stages: list[Load | Callable[[Iterable[Row]], Iterator[Row]]] = []
        self._names: dict[bytes, Field | None] = dict.fromkeys(searcher.yielded_names)
        """The properties after the steps so far, each with its field if it has that field's unchanged value."""
        if request.adds_scores:
            self._names[SCORE] = None
        self._sources: dict[bytes, bytes] = {}
        """The fields and paths from which LOAD has taken the properties that are still unchanged."""
        self._has_documents = True
        self._has_everything = False
        for step in _with_limits(request):
            self._add(step)
        if request.options.returns_all_values and self._definition.on_json and self._has_documents and self._sources:
            self._stages.append(partial(with_all_values, sources=self._sources, searcher=searcher))

    def rows(self) -> Iterator[Row]:
        rows = rows_of(self._searcher, self._hits(), self._request.adds_scores)
        for stage in self._stages:
            rows = loaded(rows, stage, self._searcher, self._effort) if isinstance(stage, Load) else stage(rows)
        return rows

    def _add(self, step: Step) -> None:
        effort = self._effort
        match step:
            case Load():
                self._load(step)
            case Apply():
                evaluate = self._compile(step.expression)
                self._stages.append(partial(steps.apply_rows, name=step.name, evaluate=evaluate, effort=effort))
                self._names[step.name] = None
                self._sources.pop(step.name, None)
            case Filter():
                evaluate = self._compile(step.expression)
                self._stages.append(partial(steps.filter_rows, evaluate=evaluate, total=self.total, effort=effort))
            case Group():
                self._group(step)
            case Sort():
                self._sort(step)
            case Limit():
                self._stages.append(partial(steps.limit_rows, offset=step.offset, count=step.count))

    def _load(self, load: Load) -> None:
        if not self._has_documents:
            raise RedisError(b"ERR LOAD must come before the first GROUPBY, because a group has no document")
        self._has_everything |= load.everything
        for name, source in self._effort.paced(load.sources.items()):
            self._names[name] = self._definition.by_name.get(source)
            if name not in load.implied:
                self._sources[name] = source
        if load.everything and self._definition.on_json:
            self._names[b"$"], self._sources[b"$"] = None, b"$"
        last = self._stages[-1] if self._stages else None
        if isinstance(last, Load) and not load.everything:  # each document is opened only once
            implied = last.implied.difference(load.sources) | load.implied
            self._stages[-1] = Load(last.sources | load.sources, last.everything, implied)
        else:
            self._stages.append(load)

    def _need(self, names: Iterable[bytes]) -> None:
        """Load the fields of the index that the rows do not have yet."""
        sources = {}
        for name in names:
            self._effort.work(1)
            if name in self._names:
                continue
            if not self._has_documents:
                raise RedisError(b"ERR Property %b not loaded nor in pipeline: GROUPBY has dropped it" % shown(name))
            if name == KEY or name in self._definition.by_name:
                sources[name] = name
            elif name == SCORE:
                raise RedisError(b"ERR Property '__score' needs ADDSCORES")
            elif self._definition.on_json or not self._has_everything:
                raise RedisError(b"ERR Property %b not loaded nor in schema" % shown(name))
        if sources:
            self._load(Load(sources, implied=frozenset(() if self._has_everything else sources)))

    def _compile(self, text: bytes) -> Evaluate:
        expression = Expression(text, self._request.options.parameters, self._effort)
        if self._has_documents and self._has_everything and self._definition.on_json:
            for name in self._effort.paced(expression.properties):
                field = self._definition.by_name.get(name)
                if name not in self._names and field is not None and b"SORTABLE" not in field.flags:
                    raise RedisError(
                        b"ERR Property %b not loaded nor in pipeline: LOAD * loads a JSON document as the one "
                        b"property $; also LOAD this field" % shown(name)
                    )
        self._need(expression.properties)
        return expression.evaluate

    def _group(self, group: Group) -> None:
        reduced = [name for reducer in group.reductions for name in (reducer.property, reducer.by) if name is not None]
        self._need([*group.names, *reduced])
        self._stages.append(partial(steps.group_rows, group=group, total=self.total, tools=self._tools))
        self._names = {name: self._names.get(name) for name in group.names}
        self._names |= dict.fromkeys([reduction.name for reduction in group.reductions])
        self._has_documents = False

    def _sort(self, sort: Sort) -> None:
        names = [name for name, _ in sort.keys]
        self._need(names)
        fields = [self._names.get(name) for name in names]
        only = fields[0] if len(fields) == 1 else None
        if only is not None and sort.most is not None and sort.most <= MAX_RESULTS and self._index_can_sort(only):
            self._hits = partial(
                self._searcher.page, 0, sort.most, only.name, sort.keys[0][1], self._request.adds_scores
            )
            self._stages.append(iter)  # a later SORTBY must not take the place of this one
            return
        values: dict[bytes, Evaluate] = {
            name: methodcaller("get", name) if field is None else partial(ordered_field, self._searcher, field, name)
            for name, field in zip(names, fields, strict=True)
        }
        view = self._searcher.context.view
        self._stages.append(partial(steps.sort_rows, sort=sort, values=values, view=view, effort=self._effort))

    def _index_can_sort(self, field: Field) -> bool:
        """Whether the searcher can sort, so that only the first documents are read.

        It cannot after a KNN or a fusion, because equal rows must stay in the order of their ranks."""
        has_column = field.type == NUMERIC or (field.type in (TEXT, TAG) and b"SORTABLE" in field.flags)
        is_first = all(isinstance(stage, Load) for stage in self._stages)
        searcher = self._searcher
        return has_column and is_first and not searcher.is_ranked and field.name not in searcher.yielded_names


def _with_limits(request: Request) -> list[Step]:
    """Add the default limit of SORTBY, and tell each SORTBY how many rows a later LIMIT needs."""
    all_steps = _with_sorts_before_limits(request.steps)
    last_group = max([at for at, step in enumerate(all_steps) if isinstance(step, Group)], default=-1)
    cuts = [step for step in all_steps[last_group + 1 :] if isinstance(step, (Sort, Limit))]
    if cuts and request.paging is None and all(isinstance(step, Sort) and step.most is None for step in cuts):
        all_steps.append(Limit(0, SORTED_BY_DEFAULT))
    needed: int | None = None
    for at, step in reversed(list(enumerate(all_steps))):
        if isinstance(step, Sort) and needed is not None:
            all_steps[at] = replace(step, most=min(needed, step.most or needed))
        if not isinstance(step, (Load, Apply)):
            needed = step.offset + step.count if isinstance(step, Limit) else None
    return all_steps


def _with_sorts_before_limits(given: list[Step]) -> list[Step]:
    """In Redis, a LIMIT belongs to the SORTBY between the same GROUPBYs, even if the LIMIT stands first."""
    ordered: list[Step] = []
    early: list[int] | None = []
    """The indexes of the LIMITs since the last GROUPBY; None after a SORTBY."""
    for step in given:
        ordered.append(step)
        if isinstance(step, Group):
            early = []
        elif isinstance(step, Limit) and early is not None:
            early.append(len(ordered) - 1)
        elif isinstance(step, Sort):
            ordered += reversed([ordered.pop(index) for index in reversed(early or [])])
            early = None
    return ordered
