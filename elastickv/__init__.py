"""Elastickv: a Raft-replicated key-value store that speaks Redis, DynamoDB and gRPC."""

from importlib.util import find_spec

__version__ = "0.8.0"


def is_compiled() -> bool:
    """Return whether the hot modules are compiled (setup.py)."""
    module = find_spec("elastickv.kv.views.view")
    return bool(module and module.origin and not module.origin.endswith(".py"))
