"""Chooses how many seeds, examples and variants a test tries.

CI tries few. A thorough run, with ELASTICKV_THOROUGH=1, tries all. The Makefile names the targets that set this. One is
`make soak`, which runs the tests with the mark `hypothesis`. Property tests have that mark by themselves.
"""

import os

IS_THOROUGH = os.environ.get("ELASTICKV_THOROUGH") == "1"


def thorough(value, *, otherwise):
    return value if IS_THOROUGH else otherwise


def in_soak(examples: int) -> int:
    """Return this number in a thorough run, and otherwise an eighth of it."""
    return thorough(examples, otherwise=max(2, examples // 8))
