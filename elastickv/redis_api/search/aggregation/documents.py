"""The rows of the matching documents, LOAD, and the order of the fields that it has loaded."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Final

from elastickv.redis_api.search.aggregation.effort import Effort
from elastickv.redis_api.search.aggregation.syntax import Load
from elastickv.redis_api.search.aggregation.values import Row, Value, stored_number
from elastickv.redis_api.search.rows.content import Content
from elastickv.redis_api.search.rows.sort_values import sort_text, sort_value
from elastickv.redis_api.search.schema.definition import NUMERIC, Definition, Field

if TYPE_CHECKING:
    from elastickv.redis_api.search.execution.finding import Found, Hit

KEY: Final = b"__key"
SCORE: Final = b"__score"


class _DocumentRow(Row):
    __slots__ = ("hit",)

    hit: Hit


def rows_of(found: Found, hits: Iterable[Hit], with_scores: bool) -> Iterator[Row]:
    """A row begins with the distances that the query returns, and with the score."""
    for hit in hits:
        row = _DocumentRow(found.distances(hit))
        row.hit = hit
        if with_scores:
            row[SCORE] = hit.score
        yield row


def loaded(rows: Iterable[Row], load: Load, found: Found, effort: Effort) -> Iterator[Row]:
    """The rows must be those of `rows_of`."""
    distances = found.query.distances
    readers = {
        name: _reader(source, found.search.definition)
        for name, source in effort.paced(load.sources.items())
        if source != KEY and source not in distances
    }
    for row in rows:
        assert isinstance(row, _DocumentRow)
        content = found.content(row.hit) if readers or load.everything else None
        if content is not None and load.everything:
            for name, text in effort.paced(content.everything().items()):
                row.setdefault(name, text)
        for name, source in load.sources.items():
            effort.work(2)
            if content is not None and name in readers:
                value = effort.use(readers[name](content))
            else:
                value = row.hit.key if source == KEY else row.get(source)
            if value is not None:
                row[name] = value
        yield row


def _reader(source: bytes, definition: Definition) -> Callable[[Content], Value]:
    """The value is a number in a NUMERIC field, or where a JSON path selects one, and otherwise a text."""
    field = definition.by_name.get(source)
    is_numeric = field is not None and field.type == NUMERIC

    def read(content: Content) -> Value:
        text = content.value(source)
        if text is None or not (is_numeric or (field is None and content.has_number_at(source))):
            return text
        return stored_number(text)

    return read


def ordered_field(found: Found, field: Field, name: bytes, row: Row) -> Value:
    """What SORTBY compares if the property `name` was loaded from a field. The order is that of FT.SEARCH."""
    value = row.get(name)
    if field.path is not None and isinstance(row, _DocumentRow) and _may_hide_first_value(value):
        return sort_value(field, found.content(row.hit))
    return sort_text(field, value) if isinstance(value, bytes) else value


def _may_hide_first_value(value: Value) -> bool:
    """LOAD takes the first match of a JSON path, also if that is null, a whole array or a boolean."""
    return value is None or (isinstance(value, bytes) and (value.startswith(b"[") or value in (b"0", b"1")))
