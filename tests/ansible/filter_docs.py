"""Writes the files from which ansible-doc describes the filters. The texts are the docstrings of their functions.

python -m tests.ansible.filter_docs
"""

import inspect
import re

import yaml

from tests.ansible.plugins import PLUGINS, filters

TYPES = {
    "bool": "bool", "int": "int", "float": "float", "str": "str", "list": "list", "Sequence": "list",
    "Iterable": "list", "Collection": "list", "dict": "dict", "Mapping": "dict",
}  # fmt: skip


def all_filters():
    files = sorted((PLUGINS / "filter").glob("*.py"))
    return {name: function for file in files for name, function in filters(file.stem).FilterModule().filters().items()}


def type_of(annotation):
    return "raw" if " | " in re.sub(r"\[.*\]", "", annotation) else TYPES.get(annotation.partition("[")[0], "raw")


def description(name, function):
    paragraphs = [" ".join(text.split()) for text in inspect.getdoc(function).split("\n\n")]
    paragraphs = [re.sub(r"`([^`()]+)`", r"C(\1)", text) for text in paragraphs]
    signature = inspect.signature(function)
    # Jinja passes its context by itself.
    first, *others = list(signature.parameters.values())[hasattr(function, "jinja_pass_arg") :]

    def option(parameter):
        found = {"description": f"C({parameter.name}) in the description.", "type": type_of(parameter.annotation)}
        return found | ({"required": True} if parameter.default is parameter.empty else {})

    positional = [each.name for each in others if each.kind is not each.KEYWORD_ONLY]
    required = ", ".join(each.name for each in others if each.default is each.empty)
    documentation = {
        "name": name,
        "author": "The Elastickv authors",
        "short_description": re.split(r"[.:;](?: |$)", paragraphs[0])[0],
        "description": paragraphs,
        **({"positional": ", ".join(["_input", *positional])} if positional else {}),
        "options": {"_input": option(first), **{each.name: option(each) for each in others}},
    }
    example = f"{{{{ {first.name.lstrip('_')} | elastickv.cluster.{name}{required and f'({required})'} }}}}"
    return {
        "DOCUMENTATION": documentation,
        "EXAMPLES": f"result: >-\n  {example}\n",
        "RETURN": {"_value": {"description": "See the description.", "type": type_of(signature.return_annotation)}},
    }


class Dumper(yaml.SafeDumper):
    """Writes YAML as yamllint wants it."""

    def increase_indent(self, flow=False, indentless=False):
        return super().increase_indent(flow, False)

    def represent_str(self, data):
        return self.represent_scalar("tag:yaml.org,2002:str", data, style="|" if "\n" in data else None)


Dumper.add_representer(str, Dumper.represent_str)


def wanted():
    return {
        PLUGINS / "filter" / f"{name}.yml": "---\n# `make docs` writes this file from the docstring of the filter.\n"
        + yaml.dump(description(name, function), Dumper=Dumper, sort_keys=False, width=120, allow_unicode=True)
        for name, function in all_filters().items()
    }


if __name__ == "__main__":
    for path, text in wanted().items():
        path.write_text(text, encoding="utf-8")
