"""All commands: one module per Redis command group. Importing this package fills the command table."""

import pkgutil
from importlib import import_module

from elastickv.redis_api.commands.internal import INTERNAL
from elastickv.redis_api.table.registry import COMMANDS

for _package in (__name__, "elastickv.redis_api.search.commands"):
    for _module in pkgutil.walk_packages(import_module(_package).__path__, f"{_package}."):
        import_module(_module.name)

__all__ = ["COMMANDS", "INTERNAL"]
