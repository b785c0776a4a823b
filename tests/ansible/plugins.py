"""Imports the filter plugins and modules in plugins/, which are not a Python package."""

from __future__ import annotations

import importlib.util
import io
import json
import sys
from contextlib import redirect_stdout, suppress
from pathlib import Path
from types import ModuleType
from typing import Any

PROJECT = Path(__file__).resolve().parents[2]
PLUGINS = PROJECT / "plugins"
COLLECTION = "ansible_collections.elastickv.cluster"


def load(path: Path, name: str) -> ModuleType:
    spec = importlib.util.spec_from_file_location(name, path)
    assert spec is not None
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    sys.modules[name] = module
    spec.loader.exec_module(module)
    return module


def use_checkout(checkout: Path) -> None:
    """Let plugins import each other from this checkout, by the names that they have in Ansible."""
    for name in [name for name in sys.modules if name.startswith(f"{COLLECTION}.")]:
        del sys.modules[name]
    sys.modules[COLLECTION] = ModuleType(COLLECTION)
    sys.modules[COLLECTION].__path__ = [str(checkout)]


def _plugin(name: str) -> ModuleType:
    if COLLECTION not in sys.modules:
        use_checkout(PROJECT)
    return importlib.import_module(f"{COLLECTION}.plugins.{name}")


def filters(name: str) -> ModuleType:
    return _plugin(f"filter.{name}")


def all_filters() -> dict[str, Any]:
    """Return the function of each filter of the collection, by its name."""
    files = [filters(file.stem) for file in sorted(PLUGINS.glob("filter/*.py"))]
    return {name: function for file in files for name, function in file.FilterModule().filters().items()}


def module(name: str) -> ModuleType:
    return _plugin(f"modules.{name}")


def module_utils(name: str) -> ModuleType:
    return _plugin(f"module_utils.{name}")


def plugin_utils(name: str) -> ModuleType:
    return _plugin(f"plugin_utils.{name}")


def run_module(name: str, /, check_mode: bool = False, **parameters: Any) -> dict[str, Any]:
    """Run a module in this process, with Ansible's own check of the parameters, and return its result."""
    from ansible.module_utils.testing import patch_module_args

    arguments = {"_ansible_check_mode": check_mode, "_ansible_no_log": True} | parameters
    with patch_module_args(arguments), redirect_stdout(io.StringIO()) as output, suppress(SystemExit):
        module(name).main()
    return dict(json.loads(output.getvalue()))


def this_collection(tmp_path: Path) -> Path:
    """Return a directory for ANSIBLE_COLLECTIONS_PATH in which this checkout is the collection elastickv.cluster."""
    link = tmp_path / "collections" / "ansible_collections" / "elastickv" / "cluster"
    if not link.is_symlink():
        link.parent.mkdir(parents=True)
        link.symlink_to(PROJECT)
    return tmp_path / "collections"
