"""The source has the structure that docs/architecture.md describes."""

import re
import tomllib
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[1]


def test_the_picture_of_the_packages_is_the_contract():
    contracts = tomllib.loads((PROJECT / "pyproject.toml").read_text())["tool"]["importlinter"]["contracts"]
    picture = (PROJECT / "docs/architecture.md").read_text().split("```\n")[1]
    drawn = [re.split(r" {3,}", line)[0].split() for line in picture.splitlines() if not line.startswith(" ")]
    assert drawn == [re.findall(r"\w+", layer) for layer in contracts[0]["layers"]]
