"""The cases of the Redis commands."""

from tests.bench.growth.cases import Case


def cases() -> list[Case]:
    return []
