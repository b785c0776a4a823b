"""Reads the file of --config: YAML, TOML, JSON, or lines of `name = value`."""

from __future__ import annotations

import json
import re
import tomllib
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

import yaml

from elastickv.config.flags import Flag
from elastickv.config.kinds import Shape
from elastickv.config.redaction import HIDDEN
from elastickv.config.text_files import content_lines, read_text, unquoted

_QUOTES_HINT = "; a value with special characters needs single quotes"


def read_settings(path: Path, flags: Iterable[Flag]) -> Mapping[Any, object]:
    """Return the values by their keys, which may be unknown. Raises ValueError with the reason."""
    match path.suffix.lower():
        case ".toml":
            content: object = tomllib.loads(read_text(path))
        case ".json":
            content = json.loads(read_text(path).strip() or "{}", object_pairs_hook=_unique)
        case ".yaml" | ".yml":
            content = _yaml(read_text(path))
        case _:
            content = _lines(path, flags)
    if not isinstance(content, Mapping):
        raise ValueError("settings are expected as `name: value` lines; for `name = value`, end the name in .conf")
    return content


def text_of(flag: Flag, value: object) -> str:
    """Convert a value to the text that the flag takes, so that each kind has only one parser. Raises ValueError."""
    if isinstance(value, _Integer) and flag.kind.shape is Shape.NUMBER:
        return str(value.number)
    if isinstance(value, str):
        return str(value)
    if value is None:
        # A template whose variable was empty must not turn off a password.
        if not flag.default and flag.kind.shape is not Shape.LIST:
            raise ValueError("it has no value; remove the line, or put a value that begins with # in quotes")
        return ""
    if flag.secret:
        raise ValueError("text in quotes is expected")
    if isinstance(value, int | float):
        return str(value).lower()
    if flag.kind.shape is Shape.LIST and isinstance(value, list):
        return ",".join(text_of(flag, item) for item in value)
    if flag.kind.shape is Shape.LIST and isinstance(value, Mapping):
        return ",".join(f"{key}={text_of(flag, item)}" for key, item in value.items())
    raise ValueError(f"a single value is expected, not a {'table' if isinstance(value, Mapping) else 'list or date'}")


def _unique(pairs: Iterable[tuple[str, object]]) -> dict[str, object]:
    found: dict[str, object] = {}
    for key, value in pairs:
        if key in found:
            raise ValueError(f'duplicate key "{key}"')
        found[key] = value
    return found


def _lines(path: Path, flags: Iterable[Flag]) -> Mapping[str, object]:
    """Read lines as in redis.conf, an INI file, or a file of environment variables."""
    known = {name: flag for flag in flags for name in (flag.name, flag.environment)}
    pairs = []
    for number, line in content_lines(path, ("#", ";")):
        parts = re.fullmatch(r"""(?:export\s+|--?)?([\w.-]+)(?:\s*[=:]|\s)\s*("[^"]*"|'[^']*'|.*?)(\s+#.*)?""", line)
        if parts is None:
            raise ValueError(f"line {number} is not `name = value`; the name of a YAML or TOML file ends in its format")
        name, value, comment = parts.groups()
        flag = known.get(name)
        if value.startswith("#") or (comment and flag and flag.secret and value == unquoted(value)):
            raise ValueError(f"the # in line {number} may begin a comment or not; put the value in quotes")
        is_missing = flag and flag.secret and not value
        pairs.append((flag.name if flag else name, None if is_missing else unquoted(value)))
    return _unique(pairs)


class _Integer(str):
    """What YAML takes for a number, such as 0123 or 1:30, with the text that was written."""

    number: int


class _Loader(yaml.SafeLoader):
    """Keeps the text of `off`, `0123` and `1.10`, and reports duplicate keys, of which PyYAML would use the last."""

    def construct_mapping(self, node: yaml.MappingNode, deep: bool = False) -> dict[Any, Any]:
        seen = []
        for key, _ in node.value:
            if key.value in seen:
                raise yaml.MarkedYAMLError(problem=f'duplicate key "{key.value}"', problem_mark=key.start_mark)
            seen.append(key.value)
        return super().construct_mapping(node, deep)

    def construct_integer(self, node: yaml.ScalarNode) -> _Integer:
        integer = _Integer(node.value)
        integer.number = self.construct_yaml_int(node)
        return integer


_Loader.add_constructor("tag:yaml.org,2002:int", _Loader.construct_integer)
for _tag in ("bool", "float", "timestamp"):
    _Loader.add_constructor(f"tag:yaml.org,2002:{_tag}", lambda _, node: node.value)


def _yaml(text: str) -> object:
    try:
        content = yaml.load(text, _Loader)  # derived from SafeLoader
    except yaml.MarkedYAMLError as error:
        line = f"line {error.problem_mark.line + 1}: " if error.problem_mark else ""
        # PyYAML quotes what it has found, such as a password that begins with * or !.
        problem = re.sub(r"""(alias|tag|handle|character|found|got) ['"](?!<).*""", rf"\1 {HIDDEN}", str(error.problem))
        raise ValueError(f"{line}{problem}{_QUOTES_HINT if problem != error.problem else ''}") from None
    except yaml.YAMLError as error:
        raise ValueError(" ".join(str(error).split())) from None
    return {} if content is None else content
