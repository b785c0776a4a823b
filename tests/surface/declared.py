"""Finds the public names that the program declares. `elastickv` is the package of the checkout that is examined."""

from __future__ import annotations

import ast
import enum
import importlib
import inspect
import pkgutil
import re
from collections.abc import Iterator
from pathlib import Path
from types import ModuleType
from typing import Any

from tests.surface.signatures import parameters

PUBLIC_MODULES = r"admin\.(client|cluster)|drill\.(checker|history)|raft\.(?!old_names)\w+|errors"
PUBLIC_NAMES = {"cli": ["main"], "app": ["Node", "run"], "config": ["load"]}
"""Names of modules that are internal otherwise. Of a class here, only the constructor and its life cycle are public."""
LIFE_CYCLE = ("start", "stop")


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


def python(_: Path) -> Iterator[str]:
    if importlib.import_module("elastickv").__version__:
        yield "elastickv.__version__"
    for module in modules(PUBLIC_MODULES):
        yield module.__name__
        for name in _defined(module):
            yield from _described(f"{module.__name__}.{name}", getattr(module, name))
    for module in modules(r"raft\.old_names"):
        for owner, old in module.RENAMED.items():
            path = owner.__name__ if inspect.ismodule(owner) else f"{owner.__module__}.{owner.__name__}"
            for name, new in old.items():
                yield from _described(f"{path}.{name}", getattr(owner, new, None))
    for path, names in PUBLIC_NAMES.items():
        module = importlib.import_module(f"elastickv.{path}")
        for name in filter(vars(module).__contains__, names):
            yield from _described(f"{module.__name__}.{name}", getattr(module, name), LIFE_CYCLE)


def _defined(module: ModuleType) -> Iterator[str]:
    """Return the public names that the source defines. What it only imports is not public."""
    source = Path(str(module.__file__)).with_name(module.__name__.rpartition(".")[2] + ".py")
    for node in ast.parse(source.read_text(encoding="utf-8")).body:
        match node:
            case (
                ast.FunctionDef(name=name)
                | ast.AsyncFunctionDef(name=name)
                | ast.ClassDef(name=name)
                | ast.AnnAssign(target=ast.Name(id=name))
                | ast.Assign(targets=[ast.Name(id=name)])
            ):
                names = [name]
            case ast.Assign(targets=[ast.Tuple(elts=targets)]):
                names = list(map(ast.unparse, targets))
            case _:
                names = []
        yield from (name for name in names if not name.startswith("_"))


def _described(path: str, value: Any, only: tuple[str, ...] = ()) -> Iterator[str]:
    if inspect.isfunction(value):
        yield path + parameters(value)
    elif inspect.isclass(value) and value.__module__.startswith("elastickv."):
        own = [base for base in value.__mro__ if base.__module__.startswith("elastickv.")]
        built = any({"__init__", "_fields"} & set(vars(base)) for base in own)
        is_plain = issubclass(value, enum.Enum) or getattr(value, "_is_protocol", False) or not built
        yield path if is_plain else path + parameters(value)
        members = {name for base in own for name in (*vars(base), *inspect.get_annotations(base))}
        for name in members & set(only or members):
            is_old = type(inspect.getattr_static(value, name, None)).__module__ == "elastickv.raft.old_names"
            if not name.startswith("_") and not is_old:
                yield from _described(f"{path}.{name}", getattr(value, name, None))
    else:
        yield path + (parameters(value) if inspect.ismethod(value) else "")


def image(checkout: Path) -> Iterator[str]:
    """Return the first arguments of /app that are not programs of their own."""
    last_case = (checkout / "images" / "app").read_text(encoding="utf-8").replace("\\\n", "").rpartition("case ")[2]
    for words in re.findall(r"^ +([a-z][a-z |-]+)\)", last_case, re.MULTILINE):
        yield from (f"/app {word.strip()}" for word in words.split("|"))


def make(checkout: Path) -> Iterator[str]:
    text = (checkout / "Makefile").read_text(encoding="utf-8")
    yield from (f"make {target}" for target in re.findall(r"^([a-z][\w-]*):.* ## ", text, re.MULTILINE))
    yield from (f"make {name}=" for name in re.findall(r"^([A-Z_]+) \?=", text, re.MULTILINE))
