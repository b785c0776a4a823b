"""Writes what comes from declarations in the source, and the copies of the index: `python -m tests.docs.generated`."""

import re
from pathlib import Path

from elastickv import config
from elastickv.admin import reference as problems
from elastickv.cli import SUBCOMMANDS
from elastickv.dynamodb_api import reference as dynamodb
from elastickv.dynamodb_api.operations import OPERATIONS
from elastickv.observability import reference as metrics
from elastickv.redis_api import reference as redis
from elastickv.tools import reference as commands
from tests.docs import index

DOCS = Path(__file__).resolve().parents[2] / "docs"


def with_table(name, table):
    page = (DOCS / name).read_text(encoding="utf-8")
    before, _, after = re.split(r"(?<=`make docs` -->)(.*)(?=<!-- \w+: end -->)", page, flags=re.DOTALL)
    return f"{before}\n\n{table}\n\n{after}"


def with_tables(name, tables):
    """Fill each marked place of the page with the table of its name."""
    page = (DOCS / name).read_text(encoding="utf-8")
    places = r"(<!-- (\w+): begin, written by `make docs` -->).*?(?=<!-- \2: end -->)"
    page, count = re.subn(places, lambda place: f"{place[1]}\n\n{tables[place[2]]}\n\n", page, flags=re.DOTALL)
    assert count == len(tables), f"{name} lacks the place for one of {list(tables)}"
    return page


PAGES = {
    "flags.md": config.markdown(),
    "problems.md": with_tables("problems.md", problems.tables()),
    "metrics.md": metrics.markdown(),
    "commands.md": commands.page([(name, each.summary, each.load()) for name, each in SUBCOMMANDS.items()]),
    "redis-commands.md": with_table("redis-commands.md", redis.table()),
    "dynamodb.md": with_table("dynamodb.md", dynamodb.table(OPERATIONS)),
    "../README.md": with_tables("../README.md", {"pages": index.table()}),
    "../zensical.toml": index.with_navigation((DOCS.parent / "zensical.toml").read_text(encoding="utf-8")),
}

if __name__ == "__main__":
    for name, page in PAGES.items():
        (DOCS / name).write_text(page, encoding="utf-8")
