"""All commands: one module per Redis command group. Importing this package fills the command table."""

import pkgutil
from importlib import import_module

from elastickv.redis_api import values
from elastickv.redis_api.commands.internal import INTERNAL
from elastickv.redis_api.table.registry import COMMANDS

for _module in pkgutil.iter_modules(__path__, f"{__name__}."):
    import_module(_module.name)
for _module in pkgutil.walk_packages(values.__path__, f"{values.__name__}."):
    if _module.name.endswith(".commands"):  # a data type may bring its own
        import_module(_module.name)

__all__ = ["COMMANDS", "INTERNAL"]
