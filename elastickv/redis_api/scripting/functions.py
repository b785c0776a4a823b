"""Function libraries: replicated records, and the functions that they register on this node.

    m redis-function: <name>      the library's code, including its shebang

Loading a library runs its code, which registers functions. This happens at FUNCTION LOAD and FUNCTION RESTORE, and on a
new leader before the first command that needs a library. Global variables of a library are local to the node, as they
are local to each replica of Redis.

A stored library may fail to load, for example because the machine was paused for longer than the time limit. It still
exists then, and the commands that need its functions try again.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Final

from elastickv.kv.keyspace import META, prefix_end
from elastickv.kv.views.view import View
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.scripting.engine import Engine
from elastickv.redis_api.scripting.lua_state import Function
from elastickv.redis_api.scripting.shebang import library_head

log = logging.getLogger(__name__)

PREFIX: Final = META + b"redis-function:"
MAX_NAME: Final = 400
"""The maximum length of a library's name in bytes. Names are limited because they are part of keys."""

_NO_FUNCTIONS: Final = RedisError(b"ERR No functions registered")
_NAME_TOO_LONG: Final = RedisError(b"ERR Library names can have at most %d bytes" % MAX_NAME)


@dataclass(frozen=True, slots=True)
class LibraryFunction:
    name: bytes
    body: Function
    flags: tuple[bytes, ...]
    description: bytes | None

    @property
    def read_only(self) -> bool:
        return b"no-writes" in self.flags


@dataclass(frozen=True, slots=True)
class Library:
    name: bytes
    code: bytes
    functions: dict[bytes, LibraryFunction]


class Functions:
    """Finds, loads and stores libraries. Only the serving leader uses it."""

    def __init__(self, view: View, engine: Engine) -> None:
        self._view = view
        self._engine = engine
        self._libraries: dict[bytes, Library] = {}
        self._functions: dict[bytes, LibraryFunction] = {}
        """The functions of all libraries, by lower-case name."""
        self._unloaded: dict[bytes, bytes] = {}
        """The errors of the stored libraries that have failed to load, by their names."""
        self.is_current = False
        """Whether `_libraries`, `_functions` and `_unloaded` agree with the records."""

    def reset(self) -> None:
        """This node became leader, or its proposals were dropped: read the records again."""
        self.is_current = False

    @property
    def libraries(self) -> dict[bytes, Library]:
        if not self.is_current:
            self._load_records()
        return self._libraries

    def all_libraries(self) -> dict[bytes, Library]:
        """Like `libraries`, but raises RedisError if one is missing."""
        if self._unloaded or not self.is_current:
            self._load_records()
        for name, error in self._unloaded.items():
            raise RedisError(b"ERR the library '%b' cannot be loaded now: %b" % (name, error.removeprefix(b"ERR ")))
        return self._libraries

    def libraries_so_far(self, must_stop: Callable[[], bool]) -> list[Library]:
        """For a caller that cannot pause. The next call goes on loading."""
        if not self.is_current:
            self._load_records(must_stop)
        return list(self._libraries.values())

    def codes(self) -> dict[bytes, bytes]:
        """Return the stored code of each library."""
        return {key[len(PREFIX) :]: code for key, code in self._view.scan(PREFIX, prefix_end(PREFIX))}

    def counts(self) -> tuple[int, int]:
        """The number of libraries and of functions that are loaded on this node."""
        return len(self._libraries), len(self._functions)

    def find(self, name: bytes) -> LibraryFunction | None:
        """Raises RedisError if the function may be in a library that cannot be loaded."""
        if not self.is_current:
            self._load_records()
        if name.lower() not in self._functions:
            self.all_libraries()
        return self._functions.get(name.lower())

    def _load_records(self, must_stop: Callable[[], bool] = bool) -> None:
        """A job may be suspended or aborted after each library. What is loaded by then stays."""
        codes = self.codes()
        self.is_current = False
        self._libraries = {
            name: library for name, library in self._libraries.items() if library.code == codes.get(name)
        }
        unloaded: dict[bytes, bytes] = {}
        for name, code in codes.items():
            if name in self._libraries:
                continue
            if must_stop():
                return
            try:
                self._libraries[name] = self._read(code)
            except RedisError as error:
                log.error("library %s cannot be loaded: %s", name.decode(), error.text.decode("latin-1"))
                unloaded[name] = error.text
            self._view.pause()
        self._libraries = dict(sorted(self._libraries.items()))
        self._unloaded = unloaded
        self._index()
        self.is_current = True

    def _index(self) -> None:
        self._functions = {
            name.lower(): function
            for library in self._libraries.values()
            for name, function in library.functions.items()
        }

    def _read(self, code: bytes) -> Library:
        """Load a library from its code. RedisError when the code is not valid."""
        head = library_head(code)
        if len(head.name) > MAX_NAME:
            raise _NAME_TOO_LONG
        loaded, problem, compiling = self._engine.load_library(head.text)
        if problem:
            kind = b"Error compiling function: " if compiling else b"Error registering functions: "
            raise RedisError(b"ERR " + kind + problem)
        if not loaded:
            raise _NO_FUNCTIONS
        functions = {
            name: LibraryFunction(name, body, tuple(filter(None, flags.split(b","))), description)
            for name, body, flags, description in loaded
        }
        return Library(head.name, code, functions)

    def load(
        self, codes: Iterable[bytes], *, replace: bool, flush: bool = False, restoring: bool = False
    ) -> list[bytes]:
        """Add all these libraries, or none when one fails. Returns their names.

        With `replace`, libraries may replace those of the same name. `flush` removes all other libraries.
        """
        known, functions = ({}, {}) if flush else (self.libraries, self._functions)
        added: dict[bytes, Library] = {}
        is_taken: dict[bytes, bool] = {}  # the names of functions that are new or free after this call
        names = []
        for code in codes:
            name = library_head(code).name
            former = added.get(name) or known.get(name)
            if (former is not None or (name in self._unloaded and not flush)) and not replace:
                # Redis omits the quotes for FUNCTION RESTORE.
                raise RedisError(
                    (b"ERR Library %b already exists" if restoring else b"ERR Library '%b' already exists") % name
                )
            self._view.pause()
            library = self._read(code)
            if former is not None:
                is_taken.update(dict.fromkeys(map(bytes.lower, former.functions), False))
            for function in library.functions:
                if is_taken.get(function.lower(), function.lower() in functions):
                    raise RedisError(b"ERR Function %b already exists" % function)
            is_taken.update(dict.fromkeys(map(bytes.lower, library.functions), True))
            added[name] = library
            names.append(name)
        self._change(added, [name for name in self._names() if name not in added] if flush else [])
        return names

    def delete(self, name: bytes) -> bool:
        if name not in self.libraries and name not in self._unloaded:
            return False
        self._change({}, [name])
        return True

    def flush(self) -> None:
        self._change({}, self._names())

    def _names(self) -> list[bytes]:
        return [*self.libraries, *self._unloaded]

    def _change(self, added: dict[bytes, Library], deleted: list[bytes]) -> None:
        """Add and delete libraries, in the records and in memory.

        The cost does not depend on the other libraries, so loading thousands of libraries does not get slower.
        """
        libraries = self.libraries
        for name in deleted:
            self._view.delete(PREFIX + name)
        for name, library in added.items():
            if name not in libraries or libraries[name].code != library.code:
                self._view.put(PREFIX + name, library.code)
        if self._view.forming:
            self._view.pin()  # FCALL does not read the records
        for name in (*deleted, *added):
            self._unloaded.pop(name, None)
            for function in libraries.pop(name).functions if name in libraries else ():
                self._functions.pop(function.lower(), None)
        libraries.update(added)
        for library in added.values():
            self._functions.update({name.lower(): function for name, function in library.functions.items()})

    def depend_on_records(self) -> None:
        """Delay the reply until the latest change to the libraries is committed."""
        for _ in self._view.scan(PREFIX, prefix_end(PREFIX)):
            pass
