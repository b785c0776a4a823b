"""With USE_MYPYC=1, mypyc compiles the modules that pyproject.toml lists under [tool.elastickv].

Without it, no module is compiled, and no compiler is needed. CONTRIBUTING.md says what is different when they are
compiled.
"""

import io
import os
import sys
import tomllib
from concurrent.futures import ThreadPoolExecutor
from contextlib import redirect_stdout
from pathlib import Path
from typing import Any

from setuptools import Extension, setup
from setuptools.command.build_ext import build_ext


class BuildOnAllCores(build_ext):
    """setuptools only builds different extensions at the same time, but nearly all C files of mypyc belong to one."""

    def build_extensions(self) -> None:
        self.parallel = len(os.sched_getaffinity(0))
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
            found: list[Extension] = mypycify(
                [*options, *modules],
                opt_level=os.environ.get("MYPYC_OPT_LEVEL", "2"),
                debug_level="0",
                multi_file=True,
            )
    finally:
        sys.stderr.write(messages.getvalue())
    # A warning means that the compiled code does something else than Python.
    if "warning:" in messages.getvalue():
        sys.exit("mypyc gave warnings")
    for extension in found:
        # Otherwise each call between two compiled functions would go through a table, so that others could replace it.
        extension.extra_compile_args = [*extension.extra_compile_args, "-fno-semantic-interposition", "-fno-plt"]
        # Floats are rounded after each operation, as in Python, also on processors that can multiply and add at once.
        extension.extra_compile_args.append("-ffp-contract=off")
        extension.extra_link_args = ["-Wl,-Bsymbolic"]
    return found


setup(ext_modules=extensions() if os.environ.get("USE_MYPYC") == "1" else [], cmdclass={"build_ext": BuildOnAllCores})
