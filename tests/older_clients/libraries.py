"""The older client libraries, and how the program of each is built and started."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache, partial
from pathlib import Path

from tests.kit import tools

PROGRAMS = Path(__file__).parent / "programs"


@dataclass(frozen=True)
class Library:
    name: str
    version: Callable[[], str]
    command: Callable[[Path], list[str]]
    """Builds the program in a directory, and returns its command."""


def _debian(package: str) -> str:
    """Return the version without Debian's additions."""
    command = [tools.program("dpkg-query"), "--show", "--showformat=${Status} ${Version}", package]
    found = re.match(r"install ok installed ([\d.]+)", subprocess.run(command, capture_output=True, text=True).stdout)
    assert found, f"{package} is not installed: run make older-clients"
    return found[1]


def _interpreted(interpreter: str, file: str, _: Path) -> list[str]:
    """Only the interpreters of the system find Debian's packages."""
    return [f"/usr/bin/{interpreter}", str(PROGRAMS / file)]


def _of_debian(name: str, package: str, interpreter: str, file: str) -> Library:
    return Library(name, partial(_debian, package), partial(_interpreted, interpreter, file))


def _of_npm(name: str, alias: str, file: str) -> Library:
    def version() -> str:
        return json.loads((PROGRAMS / "node/package.json").read_text())["dependencies"][alias].rpartition("@")[2]

    def command(_: Path) -> list[str]:
        tools.npm_ci(PROGRAMS / "node")
        return [tools.node(), str(PROGRAMS / "node" / file), alias]

    return Library(name, version, command)


def _go(built: Path) -> list[str]:
    tools.build([tools.program("go"), "build", "-o", f"{built}/go", "."], PROGRAMS / "go", CGO_ENABLED="0")
    return [f"{built}/go"]


@cache
def _java(project: str, main: str, built: Path) -> list[str]:
    path = "-cp", f"{built}/{project}:{built}/{project}/lib/*"
    for name, *words in (
        ("mvn", "-B", "-q", tools.COPY_DEPENDENCIES, f"-DoutputDirectory={built}/{project}/lib"),
        ("javac", *path, "-proc:none", "-d", f"{built}/{project}", f"../{main}.java"),
    ):
        tools.build([tools.program(name), *words], PROGRAMS / "java" / project, JAVA_TOOL_OPTIONS=tools.QUICK_JAVA)
    return [tools.program("java"), *tools.QUICK_JAVA.split(), *path, main]


def _found(file: str, pattern: str) -> str:
    return re.search(pattern, (PROGRAMS / file).read_text())[1]


def _of_maven(name: str, project: str, main: str, *arguments: str) -> Library:
    """The library is the first dependency of the project."""
    version = partial(_found, f"java/{project}/pom.xml", r"(?s)<dependency>.*?<version>(.*?)<")
    return Library(name, version, lambda built: [*_java(project, main, built), *arguments])


LIBRARIES = {
    "phpredis": _of_debian("phpredis", "php-redis", "php", "php/phpredis.php"),
    "predis": _of_debian("Predis", "php-predis", "php", "php/predis.php"),
    "redis-py": _of_debian("redis-py", "python3-redis", "python3", "python/redis_py.py"),
    "redis-rb": _of_debian("redis-rb", "ruby-redis", "ruby", "ruby/redis_rb.rb"),
    "node-redis-4": _of_npm("node-redis", "redis-4", "node_redis.mjs"),
    "node-redis-5": _of_npm("node-redis", "redis-5", "node_redis.mjs"),
    "ioredis-4": _of_npm("ioredis", "ioredis-4", "ioredis.mjs"),
    "ioredis-5": _of_npm("ioredis", "ioredis-5", "ioredis.mjs"),
    "go-redis-8": Library("go-redis", partial(_found, "go/go.mod", r"redis/v8 v(\S+)"), _go),
    "jedis-7": _of_maven("Jedis", "jedis-7", "WithJedis"),
    "spring-2-lettuce": _of_maven("Spring Data Redis", "spring-2", "WithSpring", "lettuce"),
    "spring-2-jedis": _of_maven("Spring Data Redis", "spring-2", "WithSpring", "jedis"),
    "spring-3-lettuce": _of_maven("Spring Data Redis", "spring-3", "WithSpring", "lettuce"),
    "spring-3-jedis": _of_maven("Spring Data Redis", "spring-3", "WithSpring", "jedis"),
}
