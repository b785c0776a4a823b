"""Marks the last commit as released, and records what every later release must keep.

    python release/mark.py

That is its public names, the format versions of its commands, and data that its nodes, backups and archives have
written. Last, the commit's date replaces "not released yet" in the changelog, so an interrupted run leaves the release
open. Run this again if a repair changes what nodes write before the release is published.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
from pathlib import Path

from elastickv.formats import FORMATS, SUPPORTED

ROOT = Path(__file__).resolve().parent.parent
COMMITS = "tests/formats/data/commits.txt"


def git(root: Path, *words: str) -> str:
    return subprocess.run(["git", *words], cwd=root, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def run_module(root: Path, *words: str) -> None:
    if subprocess.run([sys.executable, "-m", *words], cwd=root, check=False).returncode:
        sys.exit(f"mark.py: `python -m {' '.join(words)}` has failed, so the release is not marked")


def mark(root: Path) -> str:
    """Return the marked commit. Raises SystemExit."""
    if git(root, "status", "--porcelain", "--", "elastickv"):
        sys.exit("mark.py: commit the changes in elastickv/ first, because the last commit writes the recorded data")
    commit, version = git(root, "rev-parse", "--short=8", "HEAD"), str(SUPPORTED.newest)
    run_module(root, "tests.surface")
    commits_before = (root / COMMITS).read_text(encoding="utf-8")
    commits = dict(map(str.split, commits_before.splitlines())) | {version: commit}
    (root / COMMITS).write_text("".join(" ".join(pair) + "\n" for pair in commits.items()), encoding="utf-8")
    try:
        run_module(root, "tests.formats.released", version)
    except BaseException:
        (root / COMMITS).write_text(commits_before, encoding="utf-8")
        raise
    changelog, heading = root / "CHANGELOG.md", f"## {FORMATS[SUPPORTED.newest].release}"
    dated = f"{heading} ({git(root, 'log', '-1', '--format=%cs')})"
    lines = changelog.read_text(encoding="utf-8").split("\n")
    lines = [dated if line.startswith(f"{heading} (") else line for line in lines]
    changelog.write_text("\n".join(lines), encoding="utf-8")
    return commit


def main() -> int:
    argparse.ArgumentParser(prog="mark.py", description=(__doc__ or "").partition("\n")[0]).parse_args()
    sys.stdout.write(f"The commit {mark(ROOT)} is marked as released. Commit the changed files.\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
