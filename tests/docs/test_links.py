"""Every link leads to a file and a heading, and every page is in the tables of contents."""

import os
import re
import tomllib
from urllib.parse import unquote, urlsplit

from tests.docs.pages import PROJECT, anchors, each_page, files, links, pages, section, text

PARTS = ("Start", "Use", "Operate", "Reference", "Internals")


def resolve(page, path):
    return os.path.normpath(os.path.join(os.path.dirname(page), unquote(path))) if path else page


def exists(name, anchor):
    return (PROJECT / name).exists() and (not anchor or (name.endswith(".md") and anchor in anchors(name)))


@each_page
def test_links_lead_to_files_and_headings(page):
    local = [link for link in map(urlsplit, links(page)) if not link.scheme]
    assert [link.geturl() for link in local if not exists(resolve(page, link.path), link.fragment)] == []


def test_the_pages_that_code_and_messages_name_exist():
    named = {
        (name, *found)
        for name in files()
        if not name.endswith((".md", ".png", ".gz")) and "docs/" in text(name)
        for found in re.findall(r"\b(docs/[\w/-]+\.md)(?:#([\w-]+))?", text(name))
    }
    assert len(named) > 50
    assert sorted(each for each in named if not exists(*each[1:])) == []


def entries(page, markdown):
    return [(title, resolve(page, path)) for title, path in re.findall(r"\[([^]]+)\]\(([^)]+)\)", markdown)]


def index():
    return {part: entries("docs/README.md", section("docs/README.md", part)) for part in PARTS}


def test_every_page_is_in_the_index():
    listed = {name for part in index().values() for _, name in part}
    assert {page for page in pages() if os.path.dirname(page) == "docs"} - listed == {"docs/README.md"}


def test_the_readme_has_the_pages_of_the_index():
    found = re.findall(r"^\| (\w+) \| (\[.*)", section("README.md", "Documentation"), re.MULTILINE)
    assert [(part, entries("README.md", cell)) for part, cell in found] == list(index().items())


def test_the_site_has_the_pages_of_the_index():
    navigation = [item for each in tomllib.loads(text("zensical.toml"))["project"]["nav"] for item in each.items()]
    parts = [(part, [item for each in below for item in each.items()]) for part, below in navigation if part in PARTS]
    assert parts == list(index().items())


def test_every_decision_is_in_the_index():
    listed = text("docs/decisions/README.md")
    for path in (PROJECT / "docs" / "decisions").glob("0*.md"):
        title = path.read_text(encoding="utf-8").partition("\n")[0].removeprefix("# ")
        assert f"| [{path.name[:4]}]({path.name}) | {title[5:]} |" in listed, path.name
