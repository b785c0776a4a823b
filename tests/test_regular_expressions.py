"""Python 3.11.2 (Debian 12) matches optional possessive groups incorrectly, so the package must not use them."""

from pathlib import Path

PACKAGE = Path(__file__).resolve().parents[1] / "elastickv"


def test_no_optional_possessive_groups() -> None:
    """There, `(?:e([0-9]++))?+` matches the "e" of "1e": the group fails, but the "e" stays consumed."""
    found = [
        str(path) for path in PACKAGE.rglob("*.py") if ")?+" in path.read_text(encoding="utf-8").replace("`)?+`", "")
    ]
    assert found == []
