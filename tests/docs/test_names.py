"""The flags, subcommands, variables, metrics, targets and files that the pages name exist."""

import re
from functools import cache

import pytest

from elastickv.cli import SUBCOMMANDS
from elastickv.config import SECTIONS, flags_of
from elastickv.config.settings import CheckSettings
from elastickv.dynamodb_api.model.errors import FAULTS
from elastickv.dynamodb_api.operations import OPERATIONS
from elastickv.errors import Fault, KvError
from elastickv.grpc_api.errors import STATUS
from elastickv.observability.metrics import METRICS
from elastickv.observability.reference import series
from elastickv.pb import distribution_pb2, raftadmin_pb2, rawkv_pb2
from elastickv.redis_api.codecs.errors import from_fault
from tests.docs.generated import PAGES
from tests.docs.pages import code, each_page, files, rows, section, spans, text

OF_OTHER_PROGRAMS = {
    *("check", "diff", "limit", "skip-tags", "tags"),  # ansible-playbook
    *("cap-drop", "privileged", "read-only", "restart", "stop-timeout", "user"),  # docker run
    "cacert",  # curl
    "keep-within", "limit-download",  # restic
    "flag",  # any flag
    "dbfilename", "dir",  # redis-server
    "cluster", "rdb",  # redis-cli
    "python",  # pipx, uv
}  # fmt: skip
"""Flags that pages name without their program."""
FLAG = re.compile(r"(?<![\w-])--([a-zA-Z][\w-]*)")
INVOCATION = re.compile(r"(?:^|^\$ |\| |/bin/)elastickv (.*)|(?:/app|elastickv:\S+) +(?!/app|grpcurl|redis-cli)(.*)")


@cache
def flags(subcommand):
    if subcommand == "serve":
        return [flag for settings in (*SECTIONS.values(), CheckSettings) for flag in flags_of(settings)]
    return [flag for action in SUBCOMMANDS[subcommand].load().actions.values() for flag in flags_of(action.settings)]


def flag_names(*subcommands):
    return {"help", *(flag.name for each in subcommands for flag in flags(each))}


@cache
def words(pattern, *places):
    """Return all matches in the files below these places, except in pages."""
    names = [name for name in files() if name.startswith(places) and not name.endswith((".md", ".png", ".gz"))]
    return {word for name in names for word in re.findall(pattern, text(name))}


def removed(page):
    """Return the words in the first column of the changelog's tables of removed names, which only it may use."""
    tables = re.findall(r"\| removed \| use instead \|\n((?:\|.*\n)+)", text(page)) if page == "CHANGELOG.md" else ()
    cells = [row.split("|")[1] for table in tables for row in table.splitlines()]
    return {word for cell in cells for word in re.findall(r"\w[\w-]*", cell)}


def unknown_flags(page):
    ours = flag_names(*SUBCOMMANDS)
    of_scripts = words(r'add_argument\(\s*"--([\w-]+)"', "tests/", "images/", "release/")
    # Only this program has flags with capital letters.
    named = {name for name in FLAG.findall(text(page)) if not name.islower()}
    named |= {name for span in spans(page) if span.startswith("--") for name in FLAG.findall(span)}
    return named - ours - of_scripts - OF_OTHER_PROGRAMS - removed(page)


@each_page
def test_flags_exist(page):
    assert unknown_flags(page) == set()


def mistakes_in(line):
    """Return the words of a command line of elastickv that the program does not know."""
    found = INVOCATION.search(line.partition(" # ")[0])
    arguments = re.split(r" [|<>] | {3,}(?=[a-z])", found[1] or found[2] or "")[0].split() if found else []
    if not arguments or not re.fullmatch(r"--\w.*|[a-z-]+", arguments[0]) or arguments[0] in ("help", "version"):
        return []
    subcommand = "serve" if arguments[0].startswith("-") else arguments.pop(0)
    if subcommand not in SUBCOMMANDS:
        return [subcommand]
    wrong = [name for name in FLAG.findall(" ".join(arguments)) if name not in flag_names(subcommand)]
    actions = getattr(SUBCOMMANDS[subcommand].load(), "actions", [""])
    if arguments and arguments[0].isalpha() and "" not in actions and arguments[0] not in actions:
        wrong.append(arguments[0])
    return wrong


@each_page
def test_command_lines_have_a_subcommand_and_its_flags(page):
    assert {line: wrong for line in code(page) if (wrong := mistakes_in(line))} == {}


@pytest.mark.parametrize(
    ("line", "wrong"),
    [
        ("elastickv stauts", ["stauts"]),
        ("$ elastickv member join n4", ["join"]),
        ("docker exec elastickv /app status --wait 90s --learner", ["learner"]),
        ("docker run --rm elastickv:latest /app --raftID n1 --address a:1", ["raftID"]),
        ("elastickv backup - | restic backup --stdin", []),
    ],
)
def test_wrong_command_lines_are_noticed(line, wrong):
    assert mistakes_in(line) == wrong


@each_page
def test_metrics_and_the_names_of_the_collection_exist(page):
    metrics = {name for metric in METRICS.values() for name in (metric.name, *series(metric))}
    collection = words(r"\belastickv_\w+", "roles/", "playbooks/", "plugins/")
    assert set(re.findall(r"\belastickv_\w*[a-z0-9]\b", text(page))) - metrics - collection - removed(page) == set()


@each_page
def test_environment_variables_exist(page):
    known = {flag.environment for each in SUBCOMMANDS for flag in flags(each)}
    known |= words(
        r"\bELASTICKV_\w+",
        "Makefile",
        ".ci/",
        "elastickv/tools/object_storage/",
        "elastickv/tools/archive_locations.py",
    )
    known |= words(r"\bELASTICKV_\w+", "tests/e2e/test_networks.py", "tests/e2e/test_alerts.py")
    assert set(re.findall(r"\bELASTICKV_\w*[A-Z]\b", text(page))) - known == set()


@each_page
def test_playbooks_roles_and_modules_exist(page):
    collection = ("playbooks/", "roles/", "plugins/")
    known = {
        part.removesuffix(".yml").removesuffix(".py")
        for name in files()
        if name.startswith(collection)
        for part in name.split("/")
    }
    known |= words(r'"(_elastickv_\w+)":', "plugins/filter/")  # internal filters have no page
    assert set(re.findall(r"(?<![\w/])elastickv\.cluster\.(\w+)", text(page))) - known == set()


@each_page
def test_targets_of_make_and_their_variables_exist(page):
    known = set(re.findall(r"^([\w-]+)(?::| \?=)", text("Makefile"), re.MULTILINE))
    commands = [found for line in code(page) for found in re.findall(r"(?:^|^\S+=\S+ )make ([^#;|&]+)", line)]
    named = {word.partition("=")[0] for command in commands for word in re.sub(r'"[^"]*"', "", command).split()}
    assert named - known - removed(page) == set()


@each_page
def test_files_and_python_modules_exist(page):
    """A path may begin in any directory, such as `kv/views/view.py`."""
    paths = {
        span.rstrip("/") for span in spans(page) if re.fullmatch(r"[\w.-]+(/[\w.-]+)*(\.py|/\w+\.(md|yml|toml))", span)
    }
    paths |= {
        span.rstrip("/") for span in spans(page) if re.fullmatch(r"(tests|elastickv|roles|plugins)/[\w./-]+", span)
    }
    paths |= {
        name.replace(".", "/")
        for line in code(page)
        for name in re.findall(r"python -m ((?:tests|elastickv)\.[\w.]+)", line)
    }
    everything = "".join(f"/{name}/\n" for name in files())
    missing = {path for path in paths if f"/{path}/" not in everything and f"/{path}.py/" not in everything}
    assert missing <= {"group_vars/elastickv/vault.yml", "tests/formats/version-N.txt"}  # of users; a pattern


@pytest.mark.parametrize("module", [rawkv_pb2, distribution_pb2, raftadmin_pb2], ids=lambda module: module.__name__)
def test_the_page_on_grpc_has_all_methods(module):
    ((name, service),) = module.DESCRIPTOR.services_by_name.items()
    described = [method for row in rows(section("docs/grpc.md", name), "method") for method in row[0]]
    assert sorted(described) == sorted(service.methods_by_name)


def test_the_page_on_grpc_has_the_status_of_each_fault():
    described = {fault: row[1][0] for row in rows(text("docs/grpc.md"), "fault") for fault in row[0]}
    assert described == {fault.name: status.name for fault, status in STATUS.items()}


def test_the_page_on_retries_has_the_errors_of_each_api():
    faults = (
        Fault.NO_QUORUM,
        Fault.SHUTTING_DOWN,
        Fault.OVERLOAD,
        Fault.DISK_FULL,
        Fault.TOO_LARGE,
        Fault.INTERNAL,
        Fault.OUTCOME_UNKNOWN,
    )
    *answered, _ = rows(text("docs/guarantees.md"), "cause")
    for fault, (_, redis, dynamodb, grpc, *_) in zip(faults, answered, strict=True):
        assert from_fault(KvError(fault, "why")).text.decode().startswith(redis[0])
        assert (dynamodb[0], grpc[0]) == (FAULTS[fault].__name__, STATUS[fault].name)


@pytest.mark.parametrize("name", PAGES)
def test_generated_pages_are_current(name):
    assert text(f"docs/{name}") == PAGES[name], "run `make docs`"


def test_every_operation_of_dynamodb_has_a_summary():
    assert not [one.target for one in OPERATIONS.values() if not one.summary]
