"""The rows of the matching documents, LOAD, and the order of the fields that it has loaded."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING

from elastickv.redis_api.search.aggregation.syntax import Load
from elastickv.redis_api.search.expressions.effort import ResourceMeter
from elastickv.redis_api.search.expressions.values import Row, Value, stored_number
from elastickv.redis_api.search.query.options import SCORE
from elastickv.redis_api.search.rows.content import Content
from elastickv.redis_api.search.rows.properties import KEY, read_property
from elastickv.redis_api.search.rows.sort_values import sort_text, sort_value
from elastickv.redis_api.search.schema.definition import NUMERIC, TAG, TEXT, Definition, Field

if TYPE_CHECKING:
    from elastickv.redis_api.search.execution.searcher import Hit, Searcher


class _DocumentRow(Row):
    __slots__ = ("hit",)

    hit: Hit


def rows_of(searcher: Searcher, hits: Iterable[Hit], with_scores: bool) -> Iterator[Row]:
    """A row begins with the distances or named scores that the query yields, and with the score of ADDSCORES."""
    for hit in hits:
        row = _DocumentRow(searcher.yielded(hit))
        row.hit = hit
        if with_scores:
            row[SCORE] = hit.score
        yield row


def loaded(rows: Iterable[Row], load: Load, searcher: Searcher, effort: ResourceMeter) -> Iterator[Row]:
    """Add the properties of a LOAD step to rows that come from `rows_of`."""
    yielded = searcher.yielded_names
    readers = {
        name: _reader(source, searcher.context.definition, name in load.implied)
        for name, source in effort.paced(load.sources.items())
        if source != KEY and source not in yielded
    }
    for row in rows:
        assert isinstance(row, _DocumentRow)
        content = searcher.content(row.hit) if readers or load.everything else None
        if content is not None and load.everything:
            for name, text in effort.paced(content.everything().items()):
                row.setdefault(name, text)
        for name, source in load.sources.items():
            effort.work(2)
            if content is not None and name in readers:
                value = effort.use(readers[name](content, row.hit.key))
            else:
                value = row.hit.key if source == KEY else row.get(source)
            if value is not None:
                row[name] = value
        yield row


def with_all_values(rows: Iterable[Row], sources: dict[bytes, bytes], searcher: Searcher) -> Iterator[Row]:
    """Replace the first match of each loaded JSON path, which the steps have used, by an array of all matches."""
    for row in rows:
        assert isinstance(row, _DocumentRow)
        content = searcher.content(row.hit)
        for name, source in sources.items():
            searcher.context.work(4)
            if (values := content.all_values(source)) is not None:
                row[name] = values
        yield row


def _reader(source: bytes, definition: Definition, is_implied: bool) -> Callable[[Content, bytes], Value]:
    """Return a function that reads a property: a number for a NUMERIC field or a JSON number, and otherwise a text."""
    field = definition.by_name.get(source)
    is_numeric = field is not None and field.type == NUMERIC

    def read(content: Content, key: bytes) -> Value:
        text = read_property(content, key, source)
        if is_implied and text is not None and field is not None and field.type in (TEXT, TAG):
            return sort_text(field, text)
        if text is None or not (is_numeric or (field is None and content.has_number_at(source))):
            return text
        return stored_number(text)

    return read


def ordered_field(searcher: Searcher, field: Field, name: bytes, row: Row) -> Value:
    """What SORTBY compares if the property `name` was loaded from a field. The order is that of FT.SEARCH."""
    value = row.get(name)
    if field.path is not None and isinstance(row, _DocumentRow) and _may_hide_first_value(value):
        return sort_value(field, searcher.content(row.hit))
    return sort_text(field, value) if isinstance(value, bytes) else value


def _may_hide_first_value(value: Value) -> bool:
    """LOAD takes the first match of a JSON path, also if that is null, a whole array or a boolean."""
    return value is None or (isinstance(value, bytes) and (value.startswith(b"[") or value in (b"0", b"1")))
