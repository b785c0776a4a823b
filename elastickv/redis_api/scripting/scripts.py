"""`ServerState.scripts`: the script engine, the script cache and the function libraries of the Redis server."""

from __future__ import annotations

from collections.abc import Collection

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.execution.dispatch import Router
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.scripting.engine import Engine
from elastickv.redis_api.scripting.functions import Functions
from elastickv.redis_api.scripting.shebang import script_head
from elastickv.redis_api.scripting.store import ScriptStore


def scripts_of(state: ServerState) -> Scripts:
    """Return `state.scripts`, narrowed to the type `Scripts`."""
    scripts = state.scripts
    assert isinstance(scripts, Scripts)
    return scripts


class Scripts:
    def __init__(self, state: ServerState, router: Router) -> None:
        self._state = state
        self.engine = Engine(state, router)
        self.store = ScriptStore(state.view, self.engine)
        self.functions = Functions(state.view, self.engine)

    def declared_flags(self, command: str, script: bytes) -> Collection[bytes] | None:
        """The flags in the shebang of the script or function that EVAL, EVALSHA or FCALL names.

        None when it has no shebang or is not known. EVALSHA and FCALL know their scripts only on the leader.
        """
        if command in ("eval", "eval_ro"):
            try:
                head = script_head(script)
            except RedisError:
                return None
            return None if head.compatible else head.flags
        if not self._state.store.serving:
            return None
        if command.startswith("evalsha"):
            known = self.store.find(script.lower())
            return None if known is None or known.head.compatible else known.head.flags
        function = self.functions.find(script)
        return None if function is None else function.flags

    def reset(self) -> None:
        """Read scripts and libraries from the records again, because this node became leader or writes were dropped."""
        self.store.reset()
        self.functions.reset()
