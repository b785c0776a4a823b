"""Reads the Markdown files of the repository as GitHub does."""

from __future__ import annotations

import re
import shutil
from collections import Counter
from fnmatch import fnmatch
from functools import cache
from pathlib import Path

import pytest
from markdown_it import MarkdownIt

PROJECT = Path(__file__).resolve().parents[2]


@cache
def files():
    """Return the files of the project. git cannot be asked, because `.ci/compiled` runs tests in a copy."""
    ignored = [line.rstrip("/") for line in text(".gitignore").splitlines()] + [".git"]

    def is_ours(path):
        name = f"/{path.relative_to(PROJECT)}"
        return not path.is_symlink() and not any(fnmatch(name if "/" in each else path.name, each) for each in ignored)

    def below(directory):
        for path in filter(is_ours, directory.iterdir()):
            yield from below(path) if path.is_dir() else [str(path.relative_to(PROJECT))]

    return sorted(below(PROJECT))


@cache
def text(name):
    return (PROJECT / name).read_text(encoding="utf-8", errors="replace")


def copy_project(directory):
    for name in files():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(PROJECT / name, directory / name)
    return directory


def pages():
    return [name for name in files() if name.endswith(".md")]


each_page = pytest.mark.parametrize("page", pages())


@cache
def tokens(page):
    return MarkdownIt("commonmark").enable("table").parse(text(page))


def inline(page):
    return [child for token in tokens(page) for child in token.children or ()]


def spans(page):
    """Return the texts between backticks."""
    return [token.content for token in inline(page) if token.type == "code_inline"]


def blocks(page):
    return [token.content for token in tokens(page) if token.type == "fence"]


def code(page):
    """Return all spans and the lines of all blocks. A line that ends with a backslash is joined with the next one."""
    return spans(page) + [line for block in blocks(page) for line in block.replace("\\\n", " ").splitlines()]


def links(page):
    found = [token.attrGet("href") or token.attrGet("src") for token in inline(page) if token.tag in ("a", "img")]
    return [*filter(None, found), *re.findall(r'<(?:img src|a href)="([^"]+)"', text(page))]


def anchors(page):
    found, seen, all_tokens = set(), Counter(), tokens(page)
    for number, token in enumerate(all_tokens):
        if token.type == "heading_open":
            title = "".join(child.content for child in all_tokens[number + 1].children)
            anchor = re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")
            found.add(f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor)
            seen[anchor] += 1
    return found


def section(page, title):
    """Return the Markdown below a heading of the second level."""
    _, heading, rest = text(page).partition(f"\n## {title}\n")
    assert heading, f"{page} has no section {title}"
    return rest.partition("\n## ")[0]


def steps(page):
    """Return the shell blocks of each numbered section of a path, by its number."""
    found = re.findall(r"^## (\d+)\. (.*?)(?=^## |\Z)", text(page), re.MULTILINE | re.DOTALL)
    return {int(number): re.findall(r"^```sh\n(.*?)^```", body, re.MULTILINE | re.DOTALL) for number, body in found}


def rows(markdown, heading):
    """Return the rows of the tables whose first column has this heading. Each cell is the list of its spans."""
    tables = re.findall(rf"^\| {heading} \|.*\n\|[-|]+\n((?:\|.*\n?)+)", markdown, re.MULTILINE)
    lines = [line for table in tables for line in table.splitlines()]
    return [[re.findall(r"`([^`]+)`", cell) for cell in line.strip("|").split("|")] for line in lines]
