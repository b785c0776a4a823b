"""The `Kind` of each data type. It is in the package that has the name of its `RecordType`."""

from importlib import import_module
from typing import Final

from elastickv.redis_api.values.kind import Kind
from elastickv.redis_api.values.records import RecordType

KINDS: Final[dict[RecordType, Kind]] = {
    record_type: import_module(f"{__package__}.{record_type.name.lower()}.kind").KIND for record_type in RecordType
}
TYPE_OF_REPLY: Final = {kind.type_name(type): type for type, kind in KINDS.items()}
"""Reply to TYPE -> record type."""
