"""The source has the structure that docs/architecture.md describes."""

import re
import tomllib
from pathlib import Path

from elastickv.redis_api.values.kinds import KINDS

PROJECT = Path(__file__).resolve().parents[1]


def test_the_picture_of_the_packages_is_the_contract():
    contracts = tomllib.loads((PROJECT / "pyproject.toml").read_text())["tool"]["importlinter"]["contracts"]
    picture = (PROJECT / "docs/architecture.md").read_text().split("```\n")[1]
    drawn = [re.split(r" {3,}", line)[0].split() for line in picture.splitlines() if not line.startswith(" ")]
    assert drawn == [re.findall(r"\w+", layer) for layer in contracts[0]["layers"]]


def test_only_its_package_and_commands_know_a_data_type():
    """Everything else asks its `Kind`. Strings are the exception, because `Database` and `import` write them whole."""
    general = re.compile(r"(?!.*/commands/)|.*/(keys|key_objects|diagnostics|sorting)\.py")
    found = set()
    for path in (PROJECT / "elastickv").rglob("*.py"):
        others = [one for one in KINDS if one.name.lower() not in ("string", path.parent.name)]
        knowledge = [rf"RecordType\.{one.name}|values\.{one.name.lower()}\b" for one in others]
        knowledge += [f'b"{KINDS[one].add_command.decode()}' for one in others]
        knowledge += [r"\.field_deadlines\b"] * (path.parent.name != "hash")
        if general.match(path.relative_to(PROJECT).as_posix()):
            found |= {f"{path.name}: {name}" for name in re.findall("|".join(knowledge), path.read_text())}
    of_sort = {"sorting.py: RecordType.LIST", "sorting.py: values.hash"}  # for STORE, and for key->field
    of_schemas = {"definition.py: values.json", "syntax.py: values.json"}  # the paths of an index
    indexed = {f"content.py: {name}" for name in ("RecordType.HASH", "RecordType.JSON", "values.hash", "values.json")}
    assert found == of_sort | of_schemas | indexed
