"""release/mark.py, in a repository whose recorders only note their arguments."""

import pytest

from elastickv.formats import FORMATS, SUPPORTED
from tests.ansible.plugins import PROJECT, load

mark = load(PROJECT / "release" / "mark.py", "tests_mark")
HEADING = f"## {FORMATS[SUPPORTED.newest].release}"
OPEN = f"{HEADING} (not released yet)\n"
RECORDER = "import sys; print(*sys.argv[1:], file=open('recorded', 'a'))"
FILES = {
    "CHANGELOG.md": OPEN,
    mark.COMMITS: "0 eccaadb3\n",
    "elastickv/node.py": "",
    "tests/__init__.py": "",
    "tests/surface.py": RECORDER,
    "tests/formats/released.py": RECORDER,
}


def commit_on(root, date):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("GIT_COMMITTER_DATE", f"{date}T12:00:00Z")
        mark.git(root, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-qam", "Change")


@pytest.fixture
def root(tmp_path):
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    mark.git(tmp_path, "init", "-q")
    mark.git(tmp_path, "add", ".")
    commit_on(tmp_path, "2030-01-01")
    return tmp_path


def test_marking_records_names_and_data_and_can_be_repeated(root):
    for times in (1, 2):
        commit = mark.mark(root)
        assert mark.git(root, "rev-parse", "HEAD").startswith(commit)
        assert (root / mark.COMMITS).read_text() == f"0 eccaadb3\n{SUPPORTED.newest} {commit}\n"
        assert (root / "recorded").read_text() == f"\n{SUPPORTED.newest}\n" * times
        assert (root / "CHANGELOG.md").read_text() == f"{HEADING} (2030-01-0{times})\n"
        commit_on(root, "2030-01-02")


@pytest.mark.parametrize(
    ("changed", "cause"),
    [
        ("elastickv/node.py", "commit the changes"),
        ("tests/surface.py", "failed"),
        ("tests/formats/released.py", "failed"),
    ],
)
def test_a_failure_leaves_the_release_open(root, changed, cause):
    (root / changed).write_text("raise SystemExit(1)")
    with pytest.raises(SystemExit, match=cause):
        mark.mark(root)
    assert [(root / name).read_text() for name in ("CHANGELOG.md", mark.COMMITS)] == [OPEN, FILES[mark.COMMITS]]
