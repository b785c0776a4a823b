"""`make soak` runs the tests with the mark `hypothesis`, which property tests have by themselves."""

from hypothesis import settings


def in_soak(examples: int) -> int:
    """Return this number in `make soak`, and otherwise a quarter of it."""
    return examples // 4 if settings().derandomize else examples
