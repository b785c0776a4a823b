"""Gives the project another version number.

    python release/version.py 1.2.3

The number is `__version__` in elastickv/__init__.py. Ansible cannot read it there, and the documentation has it in the
names of files, so the files in COPIES repeat it. `make check` and `make release` fail if one of them has another one.
"""

from __future__ import annotations

import argparse
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
SOURCE = "elastickv/__init__.py"
COPIES = [
    "docs/guide.md",
    "docs/install.md",
    "docs/production.md",
    "galaxy.yml",
    "inventories/five_nodes/group_vars/elastickv/main.yml",
    "inventories/four_nodes/group_vars/elastickv/main.yml",
    "inventories/second_cluster/group_vars/elastickv/main.yml",
    "inventories/zones/group_vars/elastickv/main.yml",
    "playbooks/README.md",
    "roles/elastickv/README.md",
    "roles/elastickv/defaults/main.yml",
    "roles/elastickv/meta/argument_specs.yml",
]
NUMBER = r"(?:0|[1-9]\d*)\.(?:0|[1-9]\d*)\.(?:0|[1-9]\d*)"
"""Python, Ansible and Docker write only such versions in the same way."""
MENTION = re.compile(rf'(^__version__ = "|^version: |\belastickv[-:]|\belastickv-cluster-)({NUMBER})', re.MULTILINE)


def mentions(name: str, root: Path = ROOT) -> list[str]:
    return [number for _, number in MENTION.findall((root / name).read_text(encoding="utf-8"))]


def differing(root: Path = ROOT) -> list[str]:
    """Return the files that lack the version of the project, or have another one."""
    wanted = set(mentions(SOURCE, root))
    return [name for name in COPIES if set(mentions(name, root)) != wanted]


def change(number: str, root: Path = ROOT) -> None:
    for path in (root / name for name in (SOURCE, *COPIES)):
        path.write_text(MENTION.sub(rf"\g<1>{number}", path.read_text(encoding="utf-8")), encoding="utf-8")


def main() -> int:
    parser = argparse.ArgumentParser(prog="version.py", description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("number", help="for example 1.2.3")
    number = parser.parse_args().number
    if not re.fullmatch(NUMBER, number):
        parser.error(f"{number!r} is no version such as 1.2.3")
    change(number)
    return 0


if __name__ == "__main__":
    sys.exit(main())
