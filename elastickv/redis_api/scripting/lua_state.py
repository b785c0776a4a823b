"""The Lua interpreter. Each node has one Lua state, created for the first script.

Safety rules:

- Lua never receives a Python object. Host functions are upvalues of functions in `lua/sandbox.lua`. They take and
  return strings, numbers, booleans and tables, and never raise (`_sealed`).
- Lua's allocator fails at the memory limit, and scripts can catch that error. When lupa itself pushes values to Lua's
  stack, nothing catches it, and the process would end. So while more than half of the memory is in use, no values are
  passed in (`has_room`) and no host functions are called (`room` in lua/support.lua). The other half is more than the
  growth of Lua's string table, the only large allocation at such a moment, can need.
- Scripts do not see the globals of the state. `debug` is removed from these, so lupa does not build tracebacks.
- Lua compares each new string with all strings of the same hash, and hashes at most 32 bytes of a string. So a single
  string can take milliseconds, and values are passed in pieces (`piece`), between which the script can be suspended.
"""

from __future__ import annotations

import hashlib
import logging
import struct
from collections.abc import Callable, Iterable, Mapping
from importlib import resources
from typing import Any, Final, Protocol

import lupa.lua51
import orjson

from elastickv.marks import reached
from elastickv.redis_api.codecs.replies import format_double
from elastickv.redis_api.scripting.interrupts import Interrupts
from elastickv.redis_api.scripting.tail_calls import without_tail_calls
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

LuaError: Final[type[Exception]] = lupa.lua51.LuaError
Function = Any
"""A Lua function, callable from Python."""

STATUS: Final = 1
ERROR: Final = 2
ARRAY: Final = 3
RAW: Final = 4
FAILED: Final = 5
"""The kind of a text, passed with it as a second value: see `lua/replies.lua` and `lua/sandbox.lua`."""

_SEARCHED_BYTES: Final = 1 << 29
"""The limit for the values of a piece times the memory in use (`LuaState.piece`)."""

_FLOATS: Final = {(size, big): struct.Struct((">" if big else "<") + ("f" if size == 4 else "d")) for size in (4, 8)
                  for big in (False, True)}  # fmt: skip


class Host(Protocol):
    """The functions of the server that scripts can call, with any arguments."""

    def call(self, *words: object) -> object:
        """Execute a command. Scripts call this so often that it catches its own exceptions (`host_failed`), instead of
        being wrapped by `_sealed`."""
        ...

    def tick(self) -> object: ...

    def log(self, level: float, text: bytes) -> None: ...

    def set_protocol(self, version: int) -> None: ...

    def check_acl(self, *words: object) -> object: ...


class OutOfMemory(Exception):
    """Lua has not enough free memory for the arguments."""


class Interrupted(Exception):
    """The script must end, and values for it were still being converted."""


class LuaState:
    def __init__(self, host: Host, max_memory: int, seed: int) -> None:
        self._tick = host.tick
        self._left_of_piece = 0
        self._hard_limit = max_memory
        self._max_memory = max_memory // 2
        self._lua = lua = lupa.lua51.LuaRuntime(
            encoding=None,
            source_encoding="latin-1",
            register_eval=False,
            register_builtins=False,
            unpack_returned_tuples=True,
            attribute_handlers=(_no_attributes, _no_attributes),
            max_memory=max_memory,
        )
        chunks = resources.files(__package__) / "lua"

        def load(name: str, *arguments: object) -> Any:
            text = (chunks / f"{name}.lua").read_bytes()
            return lua.compile(text, name=b"=redis")(*arguments)

        libraries = lua.execute(b"return {string = string, table = table, math = math}")
        support = load("support", lua.globals()[b"debug"], self._max_memory // 1024)
        bits = load("bit", support)
        libraries[b"bit"] = bits
        numbers = load("numbers", support, _sealed(_pack_float), _sealed(_unpack_float))
        libraries[b"struct"] = load("struct", support, numbers, bits[b"band"])
        libraries[b"cmsgpack"] = load("cmsgpack", support, numbers)
        libraries[b"cjson"] = load("cjson", support, _sealed(_unescape))
        generator = load("random", support, seed)
        libraries[b"math"][b"random"] = generator[b"random"]
        libraries[b"math"][b"randomseed"] = generator[b"randomseed"]
        # The libraries above keep Lua's own functions, because their searches are always short.
        replaced = (
            load("patterns", support, _sealed(_find)),
            *load("long_calls", support, lua.globals()[b"debug"][b"getinfo"]),
        )
        for library, functions in zip((b"string", b"string", b"table"), replaced, strict=True):
            for name in functions:
                libraries[library][name] = functions[name]
        self._interrupts = interrupts = Interrupts()
        codes = lua.table_from({b"STATUS": STATUS, b"ERROR": ERROR, b"ARRAY": ARRAY, b"RAW": RAW, b"FAILED": FAILED})
        answer, use_doubles = load("replies", support, STATUS, ERROR, RAW)
        use_doubles(_sealed(lambda number: format_double(float(number))))
        functions = lua.table_from(
            {
                b"call": host.call,
                b"call_packed": _sealed(lambda words, count: host.call(*(words[at] for at in range(1, count + 1)))),
                b"tick": _sealed(host.tick),
                b"log": _sealed(host.log),
                b"setresp": _sealed(host.set_protocol),
                b"sha1": _sealed(lambda text: hashlib.sha1(text).hexdigest().encode()),
                b"adjust": _sealed(without_tail_calls),
                b"acl": _sealed(host.check_acl),
                b"entered": _sealed(interrupts.entered),
                b"left": _sealed(interrupts.left),
            }
        )
        exports = load("sandbox", functions, support, answer, libraries, lua.globals()[b"debug"], codes)
        for name in ("debug", "python", "io", "package", "require", "module", "dofile", "loadfile", "print"):
            lua.globals()[name.encode()] = None
        self._compile: Function = exports[b"compile_script"]
        self._load_library: Function = exports[b"load_library"]
        self._set_protocols: Callable[[int, int], None] = exports[b"set_protocols"]
        self._set_constant: Function = exports[b"set_constant"]
        self._protocols = (2, 2)
        self._restore: Function = exports[b"restore"]
        self._run = {False: exports[b"run_script"], True: exports[b"run_function"]}
        lua.gccollect()
        self._sandbox_bytes = int(lua.get_memory_used(total=True))
        self._run_with_tables = {False: exports[b"run_script_with_tables"], True: exports[b"run_function_with_tables"]}
        interrupts.start(self)

    @property
    def used_bytes(self) -> int:
        """Memory used by scripts and libraries, without the sandbox itself."""
        return max(0, int(self._lua.get_memory_used(total=True)) - self._sandbox_bytes)

    def collect_garbage(self) -> None:
        self._lua.set_max_memory(0)  # the collection may itself need memory
        self._lua.gccollect()
        self._lua.set_max_memory(self._hard_limit)

    def has_room(self, size: int) -> bool:
        """Whether `size` bytes can be allocated, if necessary after a garbage collection."""
        lua = self._lua
        if lua.get_memory_used(total=True) + size <= self._max_memory:
            return True
        self.collect_garbage()
        return bool(lua.get_memory_used(total=True) + size <= self._max_memory)

    def piece(self) -> int:
        """Return how many values may be passed to Lua in one call. Each string may be compared with all others."""
        return max(1, min(THRESHOLDS.lua_piece_values, _SEARCHED_BYTES // int(self._lua.get_memory_used(total=True))))

    def count_value(self) -> None:
        """Count a value that is being converted, and call the hook after each piece. Raises `Interrupted`."""
        self._left_of_piece -= 1
        if self._left_of_piece < 0:
            if self._tick():
                raise Interrupted
            self._left_of_piece = self.piece() - 1

    def table(self, value: list[Any] | dict[Any, Any], most_values: int) -> object:
        """Convert to a Lua table, including nested lists and dicts, which have at most `most_values` together.
        Raises `Interrupted`."""
        if most_values <= self.piece():
            return self._lua.table_from(value, recursive=True)
        reached("values are passed to Lua in pieces")
        self._left_of_piece = 0
        return self._filled(value)

    def _filled(self, value: list[Any] | dict[Any, Any]) -> object:
        table = self._lua.table()
        items: Iterable[tuple[object, object]] = enumerate(value, 1) if isinstance(value, list) else value.items()
        for key, item in items:
            self.count_value()
            table[key] = self._filled(item) if isinstance(item, (list, dict)) else item
        return table

    def begin(self, client_protocol: int) -> None:
        """Prepare for a script. `client_protocol` is the RESP version of the script's reply."""
        if self._protocols != (client_protocol, 2):
            self._protocols = (client_protocol, 2)
            self._set_protocols(client_protocol, 2)

    def set_constants(self, constants: Mapping[bytes, object]) -> None:
        """Set members of the tables `redis` and `server`."""
        for name, value in constants.items():
            self._set_constant(name, value)

    def script_protocol_changed(self, version: int) -> None:
        self._protocols = (self._protocols[0], version)

    def restore(self) -> tuple[bytes | bool, int]:
        """Clean up after an interruption. Returns where it happened: (source, line), or (False, 0)."""
        source, line = self._restore()
        return source, line

    def compile(self, text: bytes) -> tuple[Function, bytes]:
        """Compile a script. Returns (function, b"") or (None, error message)."""
        if not self.has_room(16 * len(text)):
            return None, b"not enough memory"
        with self._interrupts:
            compiled = self._compile(text)
        return (None, compiled[1]) if isinstance(compiled, tuple) else (compiled, b"")

    def load_library(self, text: bytes) -> tuple[list[tuple[bytes, Function, bytes, bytes | None]], bytes, bool]:
        """Run the code of a library, which registers functions.

        Returns ([(name, function, comma-separated flags, description)], b"", False), or ([], error message, whether it
        failed to compile).
        """
        if not self.has_room(16 * len(text)):
            return [], b"not enough memory", True
        with self._interrupts:
            loaded = self._load_library(text)
        if isinstance(loaded, tuple):
            return [], loaded[1], bool(loaded[2])
        functions = []
        for position in range(1, len(loaded) + 1):
            registered = loaded[position]
            functions.append(
                (registered[b"name"], registered[b"body"], registered[b"flags"], registered[b"description"])
            )
        return functions, b"", False

    def run(self, function: Function, key_count: int, words: list[bytes], *, is_function: bool) -> Any:
        """Run a function. Returns one value, or a tuple of a text and its kind (see `lua/sandbox.lua`)."""
        if not self.has_room(sum(map(len, words)) + 64 * len(words)):
            raise OutOfMemory
        with self._interrupts:
            if len(words) <= self.piece():
                return self._run[is_function](function, key_count, *words)
            keys, arguments = self.table(words[:key_count], len(words)), self.table(words[key_count:], len(words))
            return self._run_with_tables[is_function](function, keys, arguments)


def _no_attributes(*_: object) -> object:
    raise AttributeError("not for scripts")


def _sealed(function: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a host function so that it never raises, because lupa would pass the exception to Lua as an object."""

    def sealed(*arguments: Any) -> Any:
        try:
            return function(*arguments)
        except BaseException:
            return host_failed()

    return sealed


def host_failed() -> tuple[bytes, int]:
    """Log the exception of a host function, and return what Lua gets instead."""
    log.exception("a function for scripts failed")
    return (b"ERR internal error", ERROR)


def _find(text: bytes, word: bytes, at: int) -> int:
    """string.find without patterns, in linear time. Returns 0 if `text` does not contain `word`."""
    return text.find(word, at - 1) + 1


def _unescape(quoted: bytes) -> bytes | None:
    """Decode a string of JSON; None when it is not valid."""
    try:
        text: str = orjson.loads(quoted)
    except orjson.JSONDecodeError:
        return None
    return text.encode()


def _pack_float(number: float, size: int, big: bool) -> bytes:
    """Pack a float of `size` bytes. Size 0 means four bytes if that is exact, and otherwise eight."""
    if not size:
        short = _pack_float(number, 4, big)
        return short if _FLOATS[4, big].unpack(short)[0] == number else _FLOATS[8, big].pack(number)
    form = _FLOATS[size, big]
    try:
        return form.pack(number)
    except OverflowError:
        return form.pack(float("inf") if number > 0 else float("-inf"))


def _unpack_float(data: bytes, big: bool) -> float:
    return float(_FLOATS[len(data), big].unpack(data)[0])
