"""Every link leads to a file and a heading, and every page is in the index."""

import os
import re
from urllib.parse import unquote, urlsplit

from tests.docs import index
from tests.docs.pages import PROJECT, anchors, each_page, files, links, pages, text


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


def test_every_page_is_in_the_index_once():
    listed = [name for part in index.parts().values() for _, name in part]
    assert {page for page in pages() if os.path.dirname(page) == "docs"} - set(listed) == {"docs/README.md"}
    assert len(listed) == len(set(listed))


def test_every_decision_is_in_the_index():
    listed = text("docs/decisions/README.md")
    for path in (PROJECT / "docs" / "decisions").glob("0*.md"):
        title = path.read_text(encoding="utf-8").partition("\n")[0].removeprefix("# ")
        assert f"| [{path.name[:4]}]({path.name}) | {title[5:]} |" in listed, path.name


def test_the_decisions_that_are_cited_by_number_exist():
    numbers = {path.name[:4] for path in (PROJECT / "docs" / "decisions").glob("0*.md")}
    cited = {
        (name, number)
        for name in files()
        if not name.endswith((".png", ".gz")) and "ecision" in text(name)
        for number in re.findall(r"[Dd]ecisions?[/\s](0\d{3})\b", text(name))
    }
    assert len(cited) > 50
    assert sorted((name, number) for name, number in cited if number not in numbers) == []
