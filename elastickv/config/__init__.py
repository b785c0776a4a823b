"""The settings of a node: one frozen dataclass per package, merged from flags, environment and file, and checked.

settings.py declares every flag, kinds.py, quantities.py and groups.py parse the values, flags.py parses the command
line, merging.py merges and checks the settings, and reference.py generates --help and docs/flags.md. text_files.py
reads all files for config_file.py and secret_files.py. redaction.py keeps secrets out of messages. Each package only
receives its own dataclass.
"""

from importlib import import_module
from typing import TYPE_CHECKING

from elastickv.config.flags import Flag, UsageError, flag, flags_of, parse_value, read_command_line, settings_of
from elastickv.config.kinds import (
    ADVERTISED_ADDRESS,
    ADVERTISED_ADDRESSES,
    BOOLEAN,
    MEMBERS,
    NODE_ID,
    NODE_IDS,
    OPTIONAL_PATH,
    STRING,
    Address,
    Member,
    OutputLimit,
    OutputLimits,
    duration,
    integer,
    named_output_limits,
    parse_address,
    parse_output_limits,
)
from elastickv.config.load import load
from elastickv.config.quantities import parse_duration, parse_size
from elastickv.config.tls_client import TlsClientSettings

if TYPE_CHECKING:
    from elastickv.config.merging import FLAGS, SECTIONS
    from elastickv.config.reference import flag_lines, help_text, markdown
    from elastickv.config.settings import (
        SINGLE_NODE_ID,
        WITHOUT_TLS,
        DynamoSettings,
        GrpcSettings,
        LogSettings,
        MetricsSettings,
        NodeSettings,
        RaftSettings,
        RedisSettings,
        Settings,
        StorageSettings,
        TlsSettings,
    )
else:

    def __getattr__(name: str) -> object:
        """Import the names above at their first use, because subcommands such as `status` need none of them."""
        for module_name in ("settings", "merging", "reference") if name in __all__ else ():
            if hasattr(module := import_module(f"{__name__}.{module_name}"), name):
                return getattr(module, name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


__all__ = [
    "ADVERTISED_ADDRESS",
    "ADVERTISED_ADDRESSES",
    "BOOLEAN",
    "FLAGS",
    "MEMBERS",
    "NODE_ID",
    "NODE_IDS",
    "OPTIONAL_PATH",
    "SECTIONS",
    "SINGLE_NODE_ID",
    "STRING",
    "WITHOUT_TLS",
    "Address",
    "DynamoSettings",
    "Flag",
    "GrpcSettings",
    "LogSettings",
    "Member",
    "MetricsSettings",
    "NodeSettings",
    "OutputLimit",
    "OutputLimits",
    "RaftSettings",
    "RedisSettings",
    "Settings",
    "StorageSettings",
    "TlsClientSettings",
    "TlsSettings",
    "UsageError",
    "duration",
    "flag",
    "flag_lines",
    "flags_of",
    "help_text",
    "integer",
    "load",
    "markdown",
    "parse_address",
    "parse_duration",
    "named_output_limits",
    "parse_output_limits",
    "parse_size",
    "parse_value",
    "read_command_line",
    "settings_of",
]
