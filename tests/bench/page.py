"""Runs the commands that docs/performance.md quotes, one after the other, with compiled nodes.

    python -m tests.bench.page [--list] [WORD ...]

`make bench-page` runs this. A WORD, such as bench_memory, chooses the commands that contain it. The output of each
command is in a file in build/bench-page. A command that has succeeded with the present sources is not run again, so an
interrupted run can be continued. The exit code is 1 if a command has failed, or if the machine is busy.
"""

from __future__ import annotations

import argparse
import os
import re
import shlex
import shutil
import subprocess
import sys
import time
from pathlib import Path

from tests.bench.comparing.report import BUSY_PERCENT
from tests.bench.comparison import cpu_seconds_of_others
from tests.bench.compiled_nodes import BUILD, compile_nodes, digest_of, source_files
from tests.docs.pages import copy_project, spans
from tests.kit.clusters.local_cluster import REPOSITORY

PAGE = "docs/performance.md"
OUTPUT = REPOSITORY / "build" / "bench-page"
NEED_THE_REPOSITORY = ("tests.bench.comparison", "tests.bench.releases", "tests.bench.bench_playbooks")
"""These write the pages, or read the history of git. They choose their nodes themselves."""
_QUIET_SECONDS = 2
_QUIET_ATTEMPTS = 15


def commands() -> list[str]:
    return list(dict.fromkeys(span for span in spans(PAGE) if span.startswith("python -m tests.")))


def compiled_checkout() -> Path:
    """Return a copy of the project with optimised modules. Those of `.ci/compiled` are not optimised."""
    compile_nodes()
    checkout = OUTPUT / "checkout"
    shutil.rmtree(checkout, ignore_errors=True)
    copy_project(checkout)
    for module in (*BUILD.glob("*.so"), *BUILD.glob("elastickv/**/*.so")):
        shutil.copy2(module, checkout / module.relative_to(BUILD))
    for name in (".venv", "build"):
        (checkout / name).symlink_to(REPOSITORY / name)
    return checkout


def becomes_quiet() -> bool:
    """The kernel may still be writing the files of the command before."""
    for _ in range(_QUIET_ATTEMPTS):
        before = cpu_seconds_of_others()
        time.sleep(_QUIET_SECONDS)
        if 100 * (cpu_seconds_of_others() - before) / _QUIET_SECONDS / (os.cpu_count() or 1) <= BUSY_PERCENT:
            return True
    return False


def measure(command: str, checkout: Path, file: Path) -> bool:
    """Run the command. Its output has the name of `file` only if it has succeeded."""
    words = shlex.split(command)
    directory = REPOSITORY if words[2] in NEED_THE_REPOSITORY else checkout
    unfinished, began = file.with_suffix(".unfinished"), time.monotonic()
    with unfinished.open("w", encoding="utf-8") as output:
        print(f"$ {command}", file=output, flush=True)
        done = subprocess.run(
            [sys.executable, *words[1:]],
            cwd=directory,
            env={**os.environ, "PYTHONPATH": str(directory), "PYTHONUNBUFFERED": "1"},
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
        )
    written = unfinished if done.returncode else unfinished.replace(file)
    print(
        f"    {'FAILED' if done.returncode else 'done'} after {time.monotonic() - began:.0f} s: {written}", flush=True
    )
    return not done.returncode


def measure_all(chosen: list[str], checkout: Path, directory: Path) -> int:
    directory.mkdir(parents=True, exist_ok=True)
    failed = 0
    for command in chosen:
        name = "-".join(re.findall(r"[\w.]+", command.removeprefix("python -m tests.")))
        file = directory / f"{name}.txt"
        print(command, flush=True)
        if file.exists():
            print(f"    done before: {file}")
        elif not becomes_quiet():
            print("Other programs keep the machine busy. Stop them, and run this again to continue.")
            return 1
        elif not measure(command, checkout, file):
            failed += 1
    print(f"{len(chosen) - failed} of {len(chosen)} commands have succeeded.")
    return 1 if failed else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("words", nargs="*", metavar="WORD")
    parser.add_argument("--list", action="store_true", help="only print the commands")
    arguments = parser.parse_args()
    for word in arguments.words:
        if not any(word in command for command in commands()):
            parser.error(f"no command in {PAGE} contains {word}")
    chosen = [command for command in commands() if any(word in command for word in arguments.words or [""])]
    if arguments.list:
        print(*chosen, sep="\n")
        return 0
    return measure_all(chosen, compiled_checkout(), OUTPUT / digest_of(source_files(REPOSITORY))[:12])


if __name__ == "__main__":
    sys.exit(main())
