"""Writes the files with which ansible-doc marks filters as internal. The texts come from the filters' docstrings.

python -m tests.ansible.filter_docs
"""

import inspect
import re

import yaml

from tests.ansible.plugins import PLUGINS, filters

FOR_OPERATORS = (
    "elastickv_learner_ids",
    "elastickv_member_list",
    "elastickv_quorum",
    "elastickv_raft_map",
    "elastickv_status_lines",
    "elastickv_topology",
)
"""The filters that an operator would call. Their files in plugins/filter are not generated."""
INTERNAL = (
    "This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls."
)


def all_filters():
    """Return the filters whose names are public, which are those without a leading underscore."""
    files = sorted((PLUGINS / "filter").glob("*.py"))
    found = {name: function for file in files for name, function in filters(file.stem).FilterModule().filters().items()}
    return {name: function for name, function in found.items() if not name.startswith("_")}


def documentation_file(name):
    return PLUGINS / "filter" / f"{name}.yml"


def internal_description(name, function):
    summary = " ".join(inspect.getdoc(function).partition("\n\n")[0].split())
    return {
        "DOCUMENTATION": {
            "name": name,
            "author": "The Elastickv authors",
            "short_description": "Internal to the roles",
            "description": [INTERNAL, re.sub(r"`([^`()]+)`", r"C(\1)", summary)],
        }
    }


class Dumper(yaml.SafeDumper):
    """Indents lists as yamllint wants them."""

    def increase_indent(self, flow=False, indentless=False):
        return super().increase_indent(flow, False)


def wanted():
    """Return the text of each generated file by its path."""
    return {
        documentation_file(name): "---\n# `make docs` writes this file from the docstring of the filter.\n"
        + yaml.dump(internal_description(name, function), Dumper=Dumper, sort_keys=False, width=120, allow_unicode=True)
        for name, function in all_filters().items()
        if name not in FOR_OPERATORS
    }


if __name__ == "__main__":
    for path, text in wanted().items():
        path.write_text(text, encoding="utf-8")
