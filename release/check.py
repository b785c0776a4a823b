"""Runs everything that a release must pass, and remembers which parts have passed with which files.

    python release/check.py [--list] [PART ...]

`make release-check` runs this. A part that has passed runs again only if one of its inputs has changed, so the same
command continues an interrupted run, and repeats only what a repair concerns. The output of each part is in
build/release-check. The exit code is 0 if all chosen parts have passed with the files as they are at the end.
"""

from __future__ import annotations

import argparse
import hashlib
import os
import subprocess
import sys
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from itertools import groupby
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
SCENARIOS_AT_ONCE = 2
SCENARIO_ALONE = "endpoint"
"""This scenario needs a quiet machine, because HAProxy closes the connections of an overloaded node."""
SHOWN_LINES = 20

# Git's pathspecs, in which * also matches /.
MANUAL = ("docs", "*.md", "zensical.toml")
HOSTING = (".github", ".pre-commit-config.yaml")
ANSIBLE = ("roles", "playbooks", "plugins", "inventories", "meta", "site.yml", "ansible.cfg", "galaxy.yml")
NOT_EXECUTED = (*HOSTING, *MANUAL, "molecule")
"""The tests that read these files also run in `make test-all`, which ignores no file."""
TEST_FILES = ("tests/test_*.py", "tests/*/test_*.py")


@dataclass(frozen=True)
class Part:
    name: str
    arguments: tuple[str, ...]
    """The arguments of make."""
    ignores: tuple[str, ...] = ()
    """The files that cannot change the result. All other files are inputs, so a new file is never overlooked."""
    at_once: int = 1
    """How many successive parts with this number may run at the same time."""

    def inputs(self, root: Path) -> list[str]:
        """Return the paths of the input files, including those that are not committed yet."""
        command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", "."]
        command += [f":(exclude){pattern}" for pattern in self.ignores]
        listed = subprocess.run(command, cwd=root, check=True, stdout=subprocess.PIPE, text=True).stdout
        return sorted({name for name in listed.split("\0") if name and os.path.lexists(root / name)})

    def digest(self, root: Path) -> str:
        digest = hashlib.sha256(repr(self.arguments).encode())
        for name in self.inputs(root):
            path = root / name
            content = os.readlink(path).encode() if path.is_symlink() else path.read_bytes()
            digest.update(f"{name} {path.lstat().st_mode & 0o100} {len(content)}\0".encode() + content)
        return digest.hexdigest()


def all_parts() -> list[Part]:
    """Return the parts in the order in which they run. The benchmarks come early, because they rewrite pages."""
    scenarios = sorted(path.parent.name for path in ROOT.glob("molecule/*/molecule.yml"))

    def target(name: str, *ignores: str) -> Part:
        return Part(name, (name,), ignores)

    def scenario(name: str) -> Part:
        others = tuple(f"molecule/{other}" for other in scenarios if other != name)
        manual = () if name == "first-day" else MANUAL  # first-day follows docs/production.md
        ignores = (*HOSTING, *TEST_FILES, "tests/bench", *manual, *others)
        at_once = 1 if name == SCENARIO_ALONE else SCENARIOS_AT_ONCE
        return Part(f"molecule-{name}", ("molecule", f"SCENARIO={name}"), ignores, at_once)

    return [
        target("test"),
        target("bench-check", *HOSTING, *MANUAL, *ANSIBLE, "molecule", "release"),
        target("bench-page", *HOSTING, *MANUAL, *TEST_FILES, "molecule", "release"),
        target("test-rest"),
        target("test-slow", *HOSTING),
        target("compiled-all", *NOT_EXECUTED),
        target("coverage", *NOT_EXECUTED),
        target("libraries", *HOSTING, "molecule", "release"),
        *(scenario(name) for name in scenarios if name != "default"),  # test-rest runs default
        target("interruptions", *HOSTING, *MANUAL, *TEST_FILES, "tests/bench"),
        target("local-clusters", *HOSTING, "tests/bench"),
        target("installation", *HOSTING),
    ]


class Check:
    """Runs parts in a checkout, and keeps the digest of the inputs of each part that has passed."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._directory = root / "build" / "release-check"

    def state(self, part: Part) -> str:
        record = self._directory / f"{part.name}.passed"
        if record.exists():
            return "passed" if record.read_text() == part.digest(self._root) else "inputs changed"
        return "not passed" if record.with_suffix(".log").exists() else "not run"

    def run(self, part: Part) -> None:
        if self.state(part) == "passed":
            say(f"{part.name}: has passed with these inputs")
            return
        self._directory.mkdir(parents=True, exist_ok=True)
        record, log = self._directory / f"{part.name}.passed", self._directory / f"{part.name}.log"
        record.unlink(missing_ok=True)
        digest, began = part.digest(self._root), time.monotonic()
        say(f"{part.name}: running; its output is in {log.relative_to(self._root)}")
        # The variables of the calling make, such as ONLY, must not shorten a part.
        environment = {name: value for name, value in os.environ.items() if name not in ("MAKEFLAGS", "ONLY")}
        with log.open("w", encoding="utf-8") as output:
            done = subprocess.run(
                ["make", *part.arguments],
                check=False,
                cwd=self._root,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
            )
        minutes = (time.monotonic() - began) / 60
        if done.returncode:
            last_lines = log.read_text(encoding="utf-8", errors="replace").splitlines()[-SHOWN_LINES:]
            say("\n".join([*last_lines, f"{part.name}: FAILED after {minutes:.0f} min"]))
        else:
            record.write_text(digest)
            say(f"{part.name}: passed after {minutes:.0f} min")

    def run_all(self, parts: Sequence[Part]) -> None:
        """Run the parts, also after a failure."""
        for at_once, group in groupby(parts, key=lambda part: part.at_once):
            pool = ThreadPoolExecutor(at_once)
            try:
                list(pool.map(self.run, group))
            finally:
                pool.shutdown(cancel_futures=True)  # Ctrl-C starts no further part

    def report(self, parts: Sequence[Part]) -> bool:
        """Print the state of each part, and return whether all have passed."""
        states = {part.name: self.state(part) for part in parts}
        passed = list(states.values()).count("passed")
        say("".join(f"{name:22}{state}\n" for name, state in states.items()) + f"{passed} of {len(parts)} parts passed")
        return passed == len(parts)


def say(text: str) -> None:
    sys.stdout.write(f"{text}\n")
    sys.stdout.flush()


def main() -> int:
    parts = {part.name: part for part in all_parts()}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="PART", help="run only these parts")
    parser.add_argument("--list", action="store_true", help="only show the state of each part")
    arguments = parser.parse_args()
    if unknown := [name for name in arguments.names if name not in parts]:
        parser.error(f"there is no part {unknown[0]}; the parts are {', '.join(parts)}")
    chosen = [parts[name] for name in dict.fromkeys(arguments.names or parts)]
    check = Check(ROOT)
    if not arguments.list:
        try:
            check.run_all(chosen)
        except KeyboardInterrupt:
            say("Interrupted. The same command continues.")
            return 1
    return 0 if check.report(chosen) else 1


if __name__ == "__main__":
    sys.exit(main())
