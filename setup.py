"""With USE_MYPYC=1, mypyc compiles the modules that pyproject.toml lists under [tool.elastickv].

Without it, no module is compiled, and no compiler is needed. docs/optimizing.md says what is different when they are
compiled.

Every build passes mypyc's C files through `make_thread_safe`. With MYPYC_REWRITE=1, `isolate_modules` then rewrites
them once more, which shortens repeated builds. Decision 0085 has the reasons for both.
"""

import io
import os
import re
import shutil
import sys
import tomllib
from concurrent.futures import ThreadPoolExecutor
from contextlib import redirect_stdout
from importlib.metadata import version
from pathlib import Path
from typing import Any

from setuptools import Extension, setup
from setuptools.command.build_ext import build_ext

IDENTIFIER = re.compile(r"[A-Za-z_]\w*")
DECLARATION = re.compile(
    r"""^(?: \#ifndef\ MYPYC_DECLARED_(\w+) .*? ^\#endif  # a tuple, which CPy.h may have declared already
           | typedef\ struct\ \{ .*? ^\}\ (\w+);          # the attributes of a class
           | (?:extern|int)\ [^(\[;]*? (\w+) [(\[;] [^\n]*  # a function or a variable
         )""",
    re.MULTILINE | re.DOTALL | re.VERBOSE,
)
LITERAL = re.compile(r"\bCPyStatics\[(\d+)\]")
TOP_LEVEL = re.compile(r"^(?=char CPyDef_\w+__top_level__\(void\) \{)", re.MULTILINE)
NOT_OPTIMIZED = '#ifndef __clang__\n__attribute__((optimize("O0")))\n#endif\n'
END_OF_INITIALIZATION = "    is_initialized = 1;\n"
EXAMINED_MYPYC = "2.4.1"
"""The release of mypyc whose output and runtime were read for what they share between threads."""
OFFER_FOR_REUSE = re.compile(r"if \((\w+_free_instance) == NULL\) \{\n +\1 = self;\n.*?return;\n +\}", re.DOTALL)
ASSIGNMENT_TO_ATTRIBUTE = re.compile(
    r"""(?P<release> (?: if\ \( [^\n]* \)\ \{\n\ + )?
                     CPy\w*_DECREF\w*\( (?P<attribute> (?:self|\(\(\w+\ \*\)\w+\)) ->\w+ ) (?:\.f\d+)* \);\n
                     (?: \ + CPy\w*_DECREF\w*\( (?P=attribute) (?:\.f\d+)+ \);\n )*  # the further parts of a tuple
                     (?P<end_of_if> \ + \}\n )? )
        \ + (?P=attribute)\ =\ (?P<new> [^\n]+ );""",
    re.VERBOSE,
)
ASSIGNMENT_TO_ITEM = re.compile(
    r"Py_DECREF\(PyList_GET_ITEM\(list, (\w+)\)\);\s+//.*\s+PyList_SET_ITEM\(list, \1, value\);"
)
UNSAFE = re.compile(
    r"_free_instance = self|Py_X?(?:DECREF|DecRef)\w*\((?:PyList_GET_ITEM|\*\(|(?:self|\(\(\w+ \*\)\w+\))->_).*"
)


def make_thread_safe(library: Extension) -> None:
    """Rewrite the C files so that no other thread can reach an object while the object is being freed.

    Freeing can run any code, such as the end of a generator that closes a file, and so lets other threads run. mypyc
    offers a freed generator or closure for reuse before it frees the variables in it, and frees the old value of an
    attribute, of a closure's variable or of a list's item before it stores the new one.
    """
    if (installed := version("mypy")) != EXAMINED_MYPYC:
        sys.exit(f"the modules need mypy {EXAMINED_MYPYC}, not {installed}: pip install -r images/compiler.lock")
    for source in map(Path, library.sources):
        code = OFFER_FOR_REUSE.sub("", source.read_text(encoding="utf-8"))
        code = ASSIGNMENT_TO_ATTRIBUTE.sub(store_before_release, code)
        code = ASSIGNMENT_TO_ITEM.sub(r"Py_SETREF(((PyListObject *)list)->ob_item[\1], value);", code)
        if unsafe := UNSAFE.search(code):
            sys.exit(f"{source} has a statement that is not safe with threads: {unsafe[0]}")
        source.write_text(code, encoding="utf-8")


def store_before_release(assignment: re.Match[str]) -> str:
    attribute, release = assignment["attribute"], assignment["release"]
    if "CPy_DECREF" not in release or release.startswith("if") != bool(assignment["end_of_if"]):
        return assignment[0]  # freeing an integer runs no code, and `UNSAFE` reports an unknown form
    store = f"__typeof__({attribute}) old_value = {attribute}; {attribute} = {assignment['new']};"
    return f"{{ {store}\n    {release.replace(attribute, 'old_value')}    }}"


class Headers:
    """The two headers in which mypyc declares the types, functions and variables of all modules."""

    def __init__(self, directory: Path, group: str) -> None:
        text = "".join((directory / f"__native_{kind}{group}.h").read_text() for kind in ("", "internal_"))
        self.includes = re.findall(r'^#include (?!"__native).*', text, re.MULTILINE)
        self.declarations = {match[1] or match[2] or match[3]: match[0] for match in DECLARATION.finditer(text)}

    def needed_by(self, code: str) -> str:
        """Return the declarations that the C code uses, each one after those that it uses itself."""
        needed: dict[str, str] = {}

        def add(text: str, declared: str = "") -> None:
            for name in sorted(self.declarations.keys() & IDENTIFIER.findall(text)):
                if name != declared and name not in needed:
                    add(self.declarations[name], name)
                    needed[name] = self.declarations[name]

        add(code)
        # Hidden symbols are reached directly, and not through a table of the dynamic linker.
        return "\n".join([*self.includes, "#pragma GCC visibility push(hidden)", *needed.values(), ""])


def isolate_modules(library: Extension) -> None:
    """Rewrite the C file of each module so that a change in another module leaves the file as it is, for ccache.

    mypyc numbers the literals of all modules in one array, and includes all declarations in every file, so a single
    new string or function would change all files. Here each file gets its own array, and the declarations that it uses.
    """
    group = library.name.removesuffix("__mypyc")
    main = next(Path(source) for source in library.sources if source.endswith(f"__native_{group}.c"))
    headers, arrays, assignments = Headers(main.parent, group), [], []
    output = main.parent / "isolated"
    output.mkdir(exist_ok=True)

    def replace(source: Path, code: str) -> None:
        (output / source.name).write_text(code)
        library.sources[library.sources.index(str(source))] = str(output / source.name)

    for source in [Path(source) for source in library.sources if "__native_elastickv" in source]:
        array = f"CPyLiterals{source.stem}"
        code, indexes = with_own_literals(re.sub(r'#include "__native.*\n', "", source.read_text()), array)
        # The code at the top level of a module runs once, and is one huge function that gcc optimizes slowly.
        code = TOP_LEVEL.sub(NOT_OPTIMIZED, code)
        replace(source, f"{headers.needed_by(code)}extern PyObject *{array}[];\n#pragma GCC visibility pop\n{code}")
        arrays.append(f"PyObject *{array}[{len(indexes) + 1}];\n")
        assignments.append(
            f"    {{ static const int indexes[] = {{{', '.join([*indexes, '0'])}}};\n"
            f"      for (int i = 0; i < {len(indexes)}; i++) {array}[i] = CPyStatics[indexes[i]]; }}\n"
        )
    before, after = main.read_text().split(END_OF_INITIALIZATION)
    replace(main, "".join(["#include <Python.h>\n", *arrays, before, *assignments, END_OF_INITIALIZATION, after]))


def with_own_literals(code: str, array: str) -> tuple[str, list[str]]:
    """Return C code that takes its literals from `array`, and the index in CPyStatics of each element of that array."""
    own_indexes: dict[str, int] = {}
    code = LITERAL.sub(lambda match: f"{array}[{own_indexes.setdefault(match[1], len(own_indexes))}]", code)
    return code, list(own_indexes)


class BuildOnAllCores(build_ext):
    """setuptools only builds different extensions at the same time, but nearly all C files of mypyc belong to one."""

    def build_extensions(self) -> None:
        self.parallel = len(os.sched_getaffinity(0))
        if shutil.which("ccache"):
            # In this mode, ccache learns the headers of a file from -MD, and need not run the preprocessor.
            os.environ.setdefault("CCACHE_DEPEND", "1")
            self.compiler.compiler_so = ["ccache", *self.compiler.compiler_so, "-MD"]
        compile_in_order = self.compiler.compile
        with ThreadPoolExecutor(self.parallel) as pool:

            def compile_together(sources: list[str], **options: Any) -> list[str]:
                return list(pool.map(lambda source: compile_in_order([source], **options)[0], sources))

            self.compiler.compile = compile_together
            super().build_extensions()


def extensions() -> list[Extension]:
    from mypyc.build import mypycify

    modules = tomllib.loads(Path("pyproject.toml").read_text(encoding="utf-8"))["tool"]["elastickv"]["compiled"]
    # `make types` checks the types, with the type information of all packages. The compiler can do without it.
    options = ["--config-file=", "--ignore-missing-imports"]
    messages = io.StringIO()
    try:
        with redirect_stdout(messages):
            built_extensions: list[Extension] = mypycify(
                [*options, *modules],
                opt_level=os.environ.get("MYPYC_OPT_LEVEL", "1"),
                debug_level="0",
                multi_file=True,
            )
    finally:
        sys.stderr.write(messages.getvalue())
    # A warning means that the compiled code does something else than Python.
    if "warning:" in messages.getvalue():
        sys.exit("mypyc gave warnings")
    make_thread_safe(built_extensions[0])
    if os.environ.get("MYPYC_REWRITE") == "1":
        isolate_modules(built_extensions[0])
    for extension in built_extensions:
        # Otherwise each call between two compiled functions would go through a table, so that others could replace it.
        extension.extra_compile_args = [*extension.extra_compile_args, "-fno-semantic-interposition", "-fno-plt"]
        # Floats are rounded after each operation, as in Python, also on processors that can multiply and add at once.
        extension.extra_compile_args.append("-ffp-contract=off")
        # -O2 takes much longer than -O1 and saves few instructions. These parts of it cost almost no time.
        extension.extra_compile_args += ["-foptimize-sibling-calls", "-fpeephole2", "-freorder-blocks-algorithm=stc"]
        # Python's -Wall takes a tenth of the time. The default warnings still find a missing declaration.
        extension.extra_compile_args += ["-Wno-all", "-Wimplicit"]
        extension.extra_link_args = ["-Wl,-Bsymbolic"]
    return built_extensions


if __name__ == "__main__":
    compiled = extensions() if os.environ.get("USE_MYPYC") == "1" else []
    setup(ext_modules=compiled, cmdclass={"build_ext": BuildOnAllCores})
