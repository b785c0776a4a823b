"""Nodes of neighbouring releases read each other's data, so a format only changes together with the format version."""

from ast import literal_eval

import pytest

from elastickv import __version__
from elastickv.formats import FORMATS, SUPPORTED
from elastickv.redis_api.values.records import TYPE_NAMES
from tests.formats import released
from tests.formats.recording import APIS, LATER_TYPES, REDIS_WRITES, path_of, read, record, records
from tests.kit.clients.direct_client import DirectClient
from tests.surface.format_versions import last_released

VERSIONS = range(SUPPORTED.oldest, SUPPORTED.newest + 1)


@pytest.mark.parametrize("version", VERSIONS)
def test_a_format_changes_only_with_the_format_version(version: int) -> None:
    recorded = read(version) if path_of(version).exists() else {}
    now = record(version)
    changed = [name for name in {**recorded, **now} if recorded.get(name) != now.get(name)]
    if changed:
        first = changed[0]
        pytest.fail(
            f"In the format version {version}, {len(changed)} records differ from {path_of(version).name}, such as\n"
            f"  {first}\n  before: {recorded.get(first)!r}\n  now:    {now.get(first)!r}\n"
            "During an upgrade, nodes of the release before could not read them. So write the new format only when "
            "`view.format_version` allows it, and add a version to elastickv/formats.py if no release has needed one "
            "since the last. Then run `python -m tests.formats.recording`. docs/recipes.md explains this.",
            pytrace=False,
        )


@pytest.mark.parametrize("version", FORMATS)
def test_every_known_format_can_be_read(version: int) -> None:
    recorded = read(version)
    for name, each in records(version).items():
        assert each.decode(recorded[name]) == each.value, name
    for api in APIS:
        start = f"{api.name} key "
        data = {
            literal_eval(name.removeprefix(start)): value for name, value in recorded.items() if name.startswith(start)
        }
        for request, reply in api.read(data).items():
            assert reply == recorded[f"{api.name} reply {request}"], request


def test_each_version_says_what_it_means() -> None:
    assert list(FORMATS) == list(range(1, SUPPORTED.newest + 1))
    assert all(each.release and each.change for each in FORMATS.values())


def test_the_program_does_not_have_the_number_of_a_release_that_lacks_its_format() -> None:
    """Messages about a format that is too new name the release that an operator needs."""
    own, needed = ([*map(int, number.split("."))] for number in (__version__, FORMATS[SUPPORTED.newest].release))
    assert own >= needed, "run release/version.py (docs/recipes.md)"


def test_the_data_of_each_release_are_kept() -> None:
    kept = {version for version in released.COMMITS if released.path_of(version).exists()}
    assert kept >= set(range(last_released() + 1)), "mark a release with release/mark.py (docs/releasing.md)"


def test_every_type_is_recorded() -> None:
    redis = DirectClient.alone()
    for command in REDIS_WRITES:
        redis.run(*command)
    keys = {str(command[1]) for command in REDIS_WRITES} - {"CREATE", "GROUP"}
    assert {redis.run("TYPE", key) for key in keys} == set(TYPE_NAMES.values()) - set(map(str.encode, LATER_TYPES))
