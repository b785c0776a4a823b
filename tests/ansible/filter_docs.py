"""Writes the files from which ansible-doc describes the filters. The texts come from their docstrings and signatures.

python -m tests.ansible.filter_docs
"""

import inspect
import math
import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from types import NoneType, UnionType
from typing import Any, Union, get_args, get_origin

import yaml

from tests.ansible.plugins import PLUGINS, filters

TYPES = {bool: "bool", int: "int", float: "float", str: "str", list: "list", dict: "dict"}
WORDS = {
    bool: ("true or false", "booleans"),
    int: ("a whole number", "whole numbers"),
    float: ("a number", "numbers"),
    str: ("a string", "strings"),
    list: ("a list", "lists"),
    dict: ("a dictionary", "dictionaries"),
    Callable: ("a Python function", "Python functions"),
    NoneType: ("none", "none"),
    Any: ("a value of any type", "values of any type"),
}
"""How one value of a type is called, and several."""


def all_filters():
    """Return the public filters. Those with a leading underscore are only for the roles."""
    files = sorted((PLUGINS / "filter").glob("*.py"))
    found = {name: function for file in files for name, function in filters(file.stem).FilterModule().filters().items()}
    return {name: function for name, function in found.items() if not name.startswith("_")}


def resolved(annotation, function):
    """Return the type that the text of an annotation names, also through an alias such as `Node`."""
    return eval(annotation, function.__globals__)


def basic(kind):
    """Return the key in WORDS, or the type itself if it is a class of the collection or a union."""
    origin = get_origin(kind) or kind
    if origin in WORDS or not isinstance(origin, type):
        return origin
    return dict if issubclass(origin, Mapping) else list if origin in (Sequence, Iterable, Collection) else origin


def type_of(kind):
    return TYPES.get(basic(kind), "raw")


def words(kind, plural=False):
    base, arguments = basic(kind), get_args(kind)
    if base in (UnionType, Union):
        return ", or ".join(words(one, plural) for one in arguments)
    if base not in WORDS:
        return f"objects of the class C({base.__name__})" if plural else f"an object of the class C({base.__name__})"
    has_elements = base in (list, dict) and arguments and arguments[-1] is not Any
    return WORDS[base][plural] + (f" of {words(arguments[-1], plural=True)}" if has_elements else "")


def sentence(kind):
    text = words(kind)
    return f"{text[0].upper()}{text[1:]}."


def option(parameter, function, is_input=False):
    kind = resolved(parameter.annotation, function)
    text = f"The input, C({parameter.name.lstrip('_')}), is {words(kind)}." if is_input else sentence(kind)
    found, default = {"description": text, "type": type_of(kind)}, parameter.default
    if default is parameter.empty:
        return found | {"required": True}
    if default is None or default == math.inf or callable(default):  # the documentation cannot show these
        return found
    return found | {"default": list(default) if isinstance(default, tuple) else default}


def description(name, function):
    paragraphs = [" ".join(text.split()) for text in inspect.getdoc(function).split("\n\n")]
    paragraphs = [re.sub(r"`([^`()]+)`", r"C(\1)", text) for text in paragraphs]
    signature = inspect.signature(function)
    # Jinja passes its context by itself.
    first, *others = list(signature.parameters.values())[hasattr(function, "jinja_pass_arg") :]

    result = resolved(signature.return_annotation, function)
    positional = [each.name for each in others if each.kind is not each.KEYWORD_ONLY]
    required = ", ".join(each.name for each in others if each.default is each.empty)
    documentation = {
        "name": name,
        "author": "The Elastickv authors",
        "short_description": re.split(r"[.:;](?: |$)", paragraphs[0])[0],
        "description": paragraphs,
        **({"positional": ", ".join(["_input", *positional])} if positional else {}),
        "options": {
            "_input": option(first, function, is_input=True),
            **{each.name: option(each, function) for each in others},
        },
    }
    example = f"{{{{ {first.name.lstrip('_')} | elastickv.cluster.{name}{required and f'({required})'} }}}}"
    return {
        "DOCUMENTATION": documentation,
        "EXAMPLES": f"result: >-\n  {example}\n",
        "RETURN": {"_value": {"description": sentence(result), "type": type_of(result)}},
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
