"""Executes SELECT. It reads the partitions in the WHERE clause, or the whole table, and uses the clause as a filter.

A page ends at the same point as one of Query or Scan. The token for the next page contains the key of the last item,
the number of its partition, and a digest of the statement.
"""

from __future__ import annotations

from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from hashlib import blake2b
from typing import Any, Final

import orjson

from elastickv.dynamodb_api.expressions.nodes import Path
from elastickv.dynamodb_api.expressions.paths import lookup
from elastickv.dynamodb_api.expressions.resolve import checked_condition
from elastickv.dynamodb_api.items import records
from elastickv.dynamodb_api.items.composite_keys import partition
from elastickv.dynamodb_api.items.items import item_key
from elastickv.dynamodb_api.items.key_conditions import KeyCondition, KeyRange, key_range
from elastickv.dynamodb_api.items.reads import (
    Page,
    Source,
    check_projected,
    check_start_attribute,
    check_start_table_key,
)
from elastickv.dynamodb_api.items.writes import ItemTest
from elastickv.dynamodb_api.model.attributes import INVALID, Item, Key, Value, check_item, order
from elastickv.dynamodb_api.model.errors import ApiError, ResourceNotFoundException, ValidationException
from elastickv.dynamodb_api.model.hash_order import in_hash_order
from elastickv.dynamodb_api.model.shapes import ITEM
from elastickv.dynamodb_api.partiql import branches, keys
from elastickv.dynamodb_api.partiql.faults import checking_key
from elastickv.dynamodb_api.partiql.statements import Select
from elastickv.dynamodb_api.tables import item_checks, tables
from elastickv.dynamodb_api.tables.tables import Index, Table
from elastickv.kv.keyspace import prefix_end
from elastickv.kv.views.view import View

BAD_TOKEN: Final = "Invalid NextToken"


def row_of(item: Item, paths: Sequence[Path]) -> Item:
    """Return the columns of an item. The name of a column is the last name in its path with the indexes after it, such
    as b[0] for a.b[0]."""
    row: Item = {}
    for path in paths:
        value = lookup(item, path.steps)
        if value is not None:
            name = ""
            for step in path.steps:
                name = step if isinstance(step, str) else f"{name}[{step}]"
            row[name] = value
    return row


def _last_partition(read: branches.Read) -> tuple[bool, Any]:
    return bool(read.partitions), max(map(order, read.partitions), default=None)


class SelectPage:
    """One page of a SELECT."""

    def __init__(self, view: View, statement: Select, request: Mapping[str, Any]) -> None:
        """`request` is the request of ExecuteStatement."""
        self.statement = statement
        self.request = request
        where, values = statement.where, statement.values
        self.item_filter: ItemTest | None = None
        if where is not None:
            # Errors in the condition are reported before a missing table.
            test = checked_condition(where, values)
            self.item_filter = lambda item: test(item, values)
        self.table = tables.table(view, statement.table)
        self.source = _source(view, self.table, statement, request)
        self.reads = branches.reads_of(statement.where, self.source.keys, statement.values)
        self.partitions = self._partitions()
        self.reverse = self._order()
        self._check_projection()

    def _check_projection(self) -> None:
        """Check that the index has all attributes that the statement uses."""
        statement, source = self.statement, self.source
        chosen = [str(path.steps[0]) for path in statement.paths or ()]
        check_projected(source, {}, chosen, ())
        if source.shown is None or source.index is None:
            return
        # AWS accepts the statement if one of its branches only uses projected attributes. Otherwise it reports the
        # attributes of the branch with the last partition.
        hidden: list[str] = []
        for read in sorted(self.reads or (), key=_last_partition):
            hidden = [name for name in read.scanned if name not in source.shown]
            if not hidden:
                return
        if hidden:
            raise ValidationException(
                f"{INVALID}Secondary index {source.index.name} does not project one or more filter attributes: "
                f"[{', '.join(in_hash_order(hidden))}]"
            )

    def _partitions(self) -> list[Value] | None:
        """Return the partition keys to read, or None for all partitions."""
        if self.reads is None:
            return keys.partitions(self.statement.where, self.source.keys[0], self.statement.values)
        if len(self.reads) == 1:
            return self.reads[0].partitions
        distinct: list[Value] = []
        for read in self.reads:
            distinct += [value for value in read.partitions if value not in distinct]
        return distinct

    def _order(self) -> bool:
        """Check ORDER BY and sort the partitions. Returns whether the sort keys are in descending order."""
        ordering = self.statement.order
        if not ordering:
            return False
        if self.statement.where is None:
            raise ValidationException("Must have WHERE clause in the statement when using ORDER BY clause.")
        if self.partitions is None:
            raise ValidationException(
                "Must have at least one non-optional hash key condition in WHERE clause when using ORDER BY clause."
            )
        names = [attribute.name for attribute in self.source.keys]
        for name, _ in ordering:
            if name not in names:
                raise ValidationException(f"Attribute {name} in ORDER BY clause must be part of the primary key")
        directions = dict(ordering)
        if names[0] in directions:
            self.partitions.sort(key=order, reverse=directions[names[0]])
        elif len(self.partitions) > 1:
            raise ValidationException(
                "Must have hash key in ORDER BY clause when more than one hash key condition specified in WHERE clause."
            )
        # In AWS, the sort keys are in descending order if ORDER BY does not contain the sort key.
        return len(names) > 1 and directions.get(names[1], True)

    def _ranges(self) -> list[KeyRange]:
        source = self.source
        if self.partitions is None:
            return [KeyRange(source.prefix, prefix_end(source.prefix), None)]
        (partition_key,) = source.hashes
        conditions: dict[str, KeyCondition] = {}
        for sort_key in source.ranges:
            condition = keys.sort_condition(self.statement.where, sort_key, self.statement.values)
            if condition is not None:
                conditions[sort_key.name] = condition
        for value in self.partitions:
            item_checks.check_key_value(value, partition_key, True)
        return [key_range(source.prefix + partition([value]), source.ranges, conditions) for value in self.partitions]

    def read(self) -> dict[str, Any]:
        """Read a page and return the response."""
        ranges = self._ranges()
        number, after = self._parse_token(len(ranges))
        page = Page(self.source, self.request, self.statement.paths, self.item_filter, (), shape=row_of)
        reached = [number]
        self.source.view.expect(engine_keys.start for engine_keys in ranges[number + 1 :])
        # The ranges can contain items that do not meet the key condition. The filter removes them.
        page.read(self._walk(ranges, number, after, reached))
        response: dict[str, Any] = {"Items": page.items}
        if page.last is not None:
            response["NextToken"] = self._create_token(reached[0], page.last)
            response["LastEvaluatedKey"] = page.last
        mode = self.request.get("ReturnConsumedCapacity", "NONE")
        if mode != "NONE":
            response["ConsumedCapacity"] = page.consumed(mode)
        return response

    def _walk(
        self, ranges: list[KeyRange], number: int, after: Key | None, reached: list[int]
    ) -> Iterator[tuple[bytes, bytes]]:
        for position in range(number, len(ranges)):
            reached[0] = position
            engine_keys = ranges[position]
            yield from self.source.walk(engine_keys.start, engine_keys.end, reverse=self.reverse, after=after)
            after = None

    # tokens

    def _digest(self) -> str:
        statement = [self.request["Statement"], self.request.get("Parameters", ())]
        return blake2b(orjson.dumps(statement), digest_size=12).hexdigest()

    def _create_token(self, number: int, last: Key) -> str:
        return urlsafe_b64encode(orjson.dumps([self._digest(), number, last])).decode()

    def _parse_token(self, ranges: int) -> tuple[int, Key | None]:
        """Return the number of the range and the key after which the page begins."""
        token = self.request.get("NextToken")
        if token is None:
            return 0, None
        try:
            digest, number, last = orjson.loads(urlsafe_b64decode(token))
            # The client may have changed the token, so it must be validated.
            ITEM.convert(last)
            check_item(last)
            if digest != self._digest() or type(number) is not int or not 0 <= number < ranges:
                raise ValidationException(BAD_TOKEN)
            if set(last) != set(self.source.start_names):
                raise ValidationException(BAD_TOKEN)
            check_start_table_key(self.source, last)
            for position, attribute in enumerate(self.source.keys):
                check_start_attribute(last, attribute, position == 0)
        except (ApiError, ValueError, TypeError):
            raise ValidationException(BAD_TOKEN) from None
        return number, last


def _source(view: View, table: Table, statement: Select, request: Mapping[str, Any]) -> Source:
    if not statement.index:
        return Source(view, table, {})
    index = table.indexes.get(statement.index)
    if index is None:
        raise ValidationException("The table does not have the specified index")
    _check_readable(index)
    if statement.fault is not None:
        raise statement.fault
    if not index.local and request.get("ConsistentRead"):
        raise ValidationException("Strongly consistent read is not supported on Global Secondary Indexes")
    return Source(view, table, {"IndexName": statement.index})


def _check_readable(index: Index | None) -> None:
    """Refuse indexes whose keys have several attributes, which PartiQL does not support in AWS."""
    if index is not None and index.composite:
        raise ValidationException(
            "PartiQL statements cannot be executed on tables with multi-attribute HASH keys or multi-attribute RANGE "
            "keys."
        )


@dataclass(slots=True)
class Row:
    """The result of a SELECT for one item."""

    table: Table
    engine_key: bytes
    record: bytes | None
    """The stored item; None if it does not exist."""
    paths: Sequence[Path] | None

    @property
    def size(self) -> int:
        """The size of the item in bytes, or 0."""
        return records.size(self.record) if self.record is not None else 0

    @property
    def shown(self) -> Any:
        """The selected columns for the response; None if the item does not exist."""
        if self.record is None:
            return None
        return (
            records.fragment(self.record)
            if self.paths is None
            else row_of(records.decode_first(self.record), self.paths)
        )


def one_row(view: View, statement: Select, missing: str) -> Row:
    """Execute a SELECT in a batch or transaction. `missing` is the message if the WHERE clause is not exactly an
    equality for the primary key."""
    table, engine_key = row_key(view, statement, missing)
    return Row(table, engine_key, view.get(engine_key), statement.paths)


def row_key(view: View, statement: Select, missing: str) -> tuple[Table, bytes]:
    """Check the statement of `one_row`, and return the table and the engine key of its item."""
    if statement.index:
        with suppress(ResourceNotFoundException):
            _check_readable(tables.table(view, statement.table).indexes.get(statement.index))
    if statement.fault is not None:
        raise statement.fault
    if statement.where is None:
        raise ValidationException(missing)
    checked_condition(statement.where, statement.values)
    table = tables.table(view, statement.table)
    if statement.index:
        raise ValidationException(missing)
    found = keys.item_key(statement.where, table.keys, statement.values, one_of=True)
    if found is None or found[1]:
        branches.reads_of(statement.where, table.keys, statement.values, typed=False)
        raise ValidationException(missing)
    key, _ = found
    with checking_key():
        item_checks.check_key(table, key)
    return table, item_key(table, key)
