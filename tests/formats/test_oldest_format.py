"""No request sees a format before `SUPPORTED.oldest`, so each release deletes the code that serves one."""

import ast
from pathlib import Path

import pytest

import elastickv
from elastickv.formats import SUPPORTED, Since

PACKAGE = Path(elastickv.__file__).parent
WRITERS_OF_FILES = (
    "converters/",
    "formats.py",
    "runtime/repair/",
    "storage/",
    "tools/archives/",
    "tools/archiving/",
    "tools/object_storage/",
    "tools/recovery/",
)
ADVICE = (
    f"Every cluster has at least the format version {SUPPORTED.oldest}. Delete these checks with their other branches, "
    'but keep what reads stored data ("Change a format" in docs/recipes.md).'
)


def sources():
    return {str(path.relative_to(PACKAGE)): path.read_text() for path in sorted(PACKAGE.rglob("*.py"))}


def lines_with_old_versions(source):
    """Return where a name with `format_version` is given, or compared with, the number of a version that every cluster
    has. The default 1 is no condition."""
    lines = []
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.keyword | ast.Compare | ast.Assign | ast.AnnAssign):
            parts = [node, *ast.iter_child_nodes(node)]
            names = (getattr(part, field, None) for part in parts for field in ("arg", "attr", "id"))
            numbers = [part.value for part in parts if isinstance(part, ast.Constant) and type(part.value) is int]
            is_old = any(1 < number <= SUPPORTED.oldest for number in numbers)
            if is_old and any("format_version" in name.lower() for name in names if name):
                lines.append(node.lineno)
    return lines


def test_a_release_runs_with_its_own_format_and_the_previous_one():
    assert SUPPORTED.oldest == SUPPORTED.newest - 1


def test_no_feature_waits_for_a_format_that_every_cluster_has():
    old = [name for name, version in vars(Since).items() if name.isupper() and version <= SUPPORTED.oldest]
    assert not old, ADVICE


def test_no_declaration_or_check_has_the_number_of_such_a_format():
    with_versions = {name: source for name, source in sources().items() if "format_version" in source.lower()}
    places = [f"{name}:{line}" for name, source in with_versions.items() for line in lines_with_old_versions(source)]
    assert not places, ADVICE


def test_only_the_code_for_files_asks_what_an_older_file_has():
    users = [name for name, source in sources().items() if "FileSince" in source]
    assert [name for name in users if not name.startswith(WRITERS_OF_FILES)] == []


@pytest.mark.parametrize(
    "form", ["command('x', format_version={})", "view.format_version >= {}", "FORMAT_VERSION: Final = {}"]
)
def test_old_numbers_are_found(form):
    found = [lines_with_old_versions(form.format(version)) for version in (1, SUPPORTED.oldest, SUPPORTED.newest)]
    assert found == [[], [1], []]
