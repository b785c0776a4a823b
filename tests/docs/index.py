"""docs/README.md is the only list of pages that is written by hand. The README and the site get copies of it."""

from __future__ import annotations

import json
import os
import re

from tests.docs.pages import text


def parts() -> dict[str, list[tuple[str, str]]]:
    """Return the titles and the files of the pages below each heading of the index."""
    found = {}
    for part in text("docs/README.md").split("\n## ")[1:]:
        links = re.findall(r"^\| \[([^]]+)\]\(([^)]+)\)", part, re.MULTILINE)
        found[part.partition("\n")[0]] = [(title, os.path.normpath(f"docs/{path}")) for title, path in links]
    return found


def table() -> str:
    """Return the table of the README."""
    lines = ["| | pages |", "|---|---|"]
    for part, pages in parts().items():
        lines.append(f"| {part} | {', '.join(f'[{title}]({path})' for title, path in pages)} |")
    return "\n".join(lines)


def with_navigation(configuration: str) -> str:
    """Return zensical.toml with the pages of the index as its `nav`."""
    lines = ["nav = [", '    { "Elastickv" = "README.md" },', '    { "Index" = "docs/README.md" },']
    for part, pages in parts().items():
        lines.append(f'    {{ "{part}" = [')
        lines += [f'        {{ {json.dumps(title)} = "{path}" }},' for title, path in pages]
        lines.append("    ] },")
    before, after = re.split(r"^nav = \[$.*?^(?=\]$)", configuration, flags=re.MULTILINE | re.DOTALL)
    return before + "\n".join(lines) + "\n" + after
