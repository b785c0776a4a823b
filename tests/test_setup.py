"""With MYPYC_REWRITE=1, setup.py rewrites the C files of mypyc, so that ccache compiles only changed modules."""

import re
import sys
from unittest.mock import Mock

import pytest
from setuptools import Extension

from tests.ansible.plugins import PROJECT, load

setup = load(PROJECT / "setup.py", "tests_setup")

TYPES = """\
#include <CPy.h>
#ifndef MYPYC_DECLARED_tuple_T1O
#define MYPYC_DECLARED_tuple_T1O
typedef struct tuple_T1O {
    PyObject *f0;
} tuple_T1O;
#endif

typedef struct {
    tuple_T1O _pair;
} a___PointObject;
"""
MODULE = """\
#include "__native_g.h"
#include "__native_internal_g.h"
char CPyDef_a_____top_level__(void) {{
    CPyDef_b___used(CPyStatics[{0}], CPyStatics[3], CPyStatics[{0}], (a___PointObject *)0);
}}
"""


def isolated(directory, index, declarations):
    """Return the rewritten C files of the module, and of the library."""
    directory.mkdir()
    (directory / "__native_g.h").write_text(TYPES)
    (directory / "__native_internal_g.h").write_text(f"{declarations}extern char CPyDef_b___used(PyObject *x);\n")
    (directory / "__native_elastickv___a.c").write_text(MODULE.format(index))
    (directory / "__native_g.c").write_text(f"int CPyGlobalsInit(void) {{\n{setup.END_OF_INITIALIZATION}}}\n")
    library = Extension("g__mypyc", sorted(map(str, directory.glob("*.c"))))
    setup.isolate_modules(library)
    return [(directory / source).read_text() for source in library.sources]


def test_a_new_literal_and_function_elsewhere_change_only_the_file_of_the_library(tmp_path):
    module, library = isolated(tmp_path / "before", 7, "")
    same_module, new_library = isolated(tmp_path / "after", 8, "extern char CPyDef_b___new(void);\n")
    assert same_module == module
    assert "{7, 3, 0}" in library
    assert "{8, 3, 0}" in new_library


def test_a_module_has_its_declarations_in_the_order_of_their_use(tmp_path):
    module, _ = isolated(tmp_path / "build", 7, "")
    parts = ["#include <CPy.h>", "#ifndef MYPYC_DECLARED_tuple_T1O", "} a___PointObject;", "__top_level__"]
    assert sorted(parts, key=module.index) == parts
    assert "extern char CPyDef_b___used(PyObject *x);" in module
    assert "CPyDef_b___used({0}[0], {0}[1], {0}[0], ".format("CPyLiterals__native_elastickv___a") in module


@pytest.mark.parametrize(("value", "is_rewritten"), [(None, False), ("0", False), ("1", True)])
def test_only_a_build_that_asks_for_it_rewrites(monkeypatch, value, is_rewritten):
    monkeypatch.chdir(PROJECT)
    monkeypatch.delenv("MYPYC_REWRITE", raising=False)
    if value is not None:
        monkeypatch.setenv("MYPYC_REWRITE", value)
    monkeypatch.setitem(sys.modules, "mypyc.build", Mock(mypycify=lambda *_, **__: [Extension("g__mypyc", [])]))
    monkeypatch.setattr(setup, "isolate_modules", Mock())
    setup.extensions()
    assert setup.isolate_modules.called == is_rewritten


@pytest.mark.parametrize("attribute", ["self->_value", "*(PyObject * *)((char *)of_trait + offset)"])
def test_an_unsafe_statement_of_an_unknown_form_stops_the_build(tmp_path, attribute):
    source = tmp_path / "module.c"
    source.write_text(f"CPy_DECREF({attribute});\nlog();\n{attribute} = tmp;\n")
    with pytest.raises(SystemExit, match=re.escape(f"not safe with threads: Py_DECREF({attribute})")):
        setup.make_thread_safe(Extension("g__mypyc", [str(source)]))


def test_a_release_of_mypyc_that_nobody_has_examined_stops_the_build(monkeypatch):
    monkeypatch.setattr(setup, "version", lambda _: "99.0")
    with pytest.raises(SystemExit, match=r"not 99\.0: pip install -r images/compiler\.lock"):
        setup.make_thread_safe(Extension("g__mypyc", []))
