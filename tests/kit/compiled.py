"""Tells tests whether the hot modules are compiled, as they are under `.ci/compiled`."""

import os

import pytest

IS_COMPILED = os.environ.get("USE_MYPYC") == "1"

needs_source = pytest.mark.skipif(IS_COMPILED, reason="compiled code does not call replaced functions")
"""Marks a test that replaces a function of a module that may be compiled."""
