"""Finds the public names that the program declares. `elastickv` is the package of the checkout that is examined."""

from __future__ import annotations

import importlib
import pkgutil
import re
from collections.abc import Iterator
from pathlib import Path
from types import ModuleType
from typing import Any


def modules(pattern: str) -> Iterator[ModuleType]:
    """Import the modules of the package whose names match."""
    [root] = map(Path, importlib.import_module("elastickv").__path__)
    for package in root.glob("**/__init__.py"):
        prefix = "".join(f"{part}." for part in package.parent.relative_to(root).parts)
        for found in pkgutil.iter_modules([str(package.parent)], prefix):
            if re.fullmatch(pattern, found.name):
                yield importlib.import_module(f"elastickv.{found.name}")


def flags(_: Path) -> Iterator[str]:
    for name, flag in importlib.import_module("elastickv.config").FLAGS.items():
        # The key in a configuration file is the name of the flag.
        yield f"--{name} {flag.environment}"


def codes(_: Path) -> Iterator[str]:
    for module in modules("problems"):
        yield from filter(None, module.Code)


def metrics(_: Path) -> Iterator[str]:
    for name, metric in importlib.import_module("elastickv.observability.metrics").METRICS.items():
        # A histogram has all series of a summary.
        parts = {"summary": ("_sum", "_count"), "histogram": ("_sum", "_count", "_bucket")}.get(metric.type.value, [""])
        yield from (name + part for part in parts)
        yield from (f"{name} label {label}" for label in metric.labels)


def grpc(_: Path) -> Iterator[str]:
    for module in modules(r"pb\.\w+_pb2"):
        file = module.DESCRIPTOR
        for service in file.services_by_name.values():
            for method in service.methods:
                request = "stream " * method.client_streaming + method.input_type.full_name
                response = "stream " * method.server_streaming + method.output_type.full_name
                yield f"/{service.full_name}/{method.name} {request} -> {response}"
        yield from _messages(module.__name__.rpartition(".")[2], file.message_types_by_name, file.enum_types_by_name)


def _messages(module: str, messages: Any, enums: Any) -> Iterator[str]:
    from google.protobuf.descriptor_pb2 import FieldDescriptorProto

    for each in enums.values():
        yield from (f"{module} {each.full_name}.{value.name} = {value.number}" for value in each.values)
    for message in messages.values():
        yield f"{module} {message.full_name}"
        for field in message.fields:
            named = field.message_type or field.enum_type
            kind = named.full_name if named else FieldDescriptorProto.Type.Name(field.type)[5:].lower()
            yield f"{module} {field.full_name} = {field.number} {'repeated ' * field.is_repeated}{kind}"
        yield from _messages(module, message.nested_types_by_name, message.enum_types_by_name)


def format_versions() -> dict[str, int]:
    """Return the format version that each Redis command, data type and DynamoDB operation declares."""
    from elastickv.dynamodb_api.operations import OPERATIONS
    from elastickv.redis_api.commands import COMMANDS, INTERNAL
    from elastickv.redis_api.values.kinds import KINDS

    commands = [
        command
        for container in (*COMMANDS.values(), *INTERNAL.values())
        for command in (container, *container.subcommands.values())
    ]
    return (
        {f"command {command.name}": command.format_version for command in commands}
        | {f"type {record_type.name.lower()}": kind.format_version for record_type, kind in KINDS.items()}
        | {f"operation {target}": operation.format_version for target, operation in OPERATIONS.items()}
    )


def requests(_: Path) -> Iterator[str]:
    yield from format_versions()


def image(checkout: Path) -> Iterator[str]:
    """Return the first arguments of /app that are not programs of their own."""
    last_case = (checkout / "images" / "app").read_text(encoding="utf-8").replace("\\\n", "").rpartition("case ")[2]
    for words in re.findall(r"^ +([a-z][a-z |-]+)\)", last_case, re.MULTILINE):
        yield from (f"/app {word.strip()}" for word in words.split("|"))


def make(checkout: Path) -> Iterator[str]:
    text = (checkout / "Makefile").read_text(encoding="utf-8")
    yield from (f"make {target}" for target in re.findall(r"^([a-z][\w-]*):.* ## ", text, re.MULTILINE))
    yield from (f"make {name}=" for name in re.findall(r"^([A-Z_]+) \?=", text, re.MULTILINE))
