"""The projection of a request that reads single items."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from elastickv.dynamodb_api.expressions.nodes import Path
from elastickv.dynamodb_api.expressions.paths import project
from elastickv.dynamodb_api.items import records
from elastickv.dynamodb_api.items.parameters import Expressions, check_attributes_to_get
from elastickv.dynamodb_api.tables import item_checks
from elastickv.dynamodb_api.tables.tables import Table


class Projection:
    """A ProjectionExpression, or the legacy parameter AttributesToGet, or none, which means all attributes."""

    __slots__ = ("nested", "paths")

    def __init__(self, request: Mapping[str, Any]) -> None:
        """Check the parameters. `parameters.check_styles` must be called before."""
        names: Sequence[str] | None = request.get("AttributesToGet")
        check_attributes_to_get(names)
        self.nested: set[str] = set()
        self.paths: Sequence[Path] | None = None
        if names is not None:
            self.paths = [Path((name,)) for name in names]
        elif "ProjectionExpression" in request or "ExpressionAttributeNames" in request:
            expressions = Expressions(request)
            prepared = expressions.projection()
            expressions.finish()
            if prepared is not None:
                self.paths = prepared.tree.paths
                self.nested = prepared.nested_heads

    def check_keys(self, table: Table) -> None:
        item_checks.check_nested_keys(table, self.nested)

    def of(self, record: bytes) -> Any:
        """Apply the projection to a stored item. The result is for a JSON response."""
        if self.paths is None:
            return records.fragment(record)
        return project(records.decode_first(record), self.paths)
