"""Values as people type them mean the same in flags, variables and files, or are refused with the cause."""

import json
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from elastickv.config import ADVERTISED_ADDRESSES, FLAGS, MEMBERS, SECTIONS, Address, UsageError, flags_of, load
from elastickv.config.quantities import parse_any_size, parse_duration, parse_size, parse_time


def value_of(name: str, texts: dict[str, str], environment: dict[str, str]) -> object:
    section = next(key for key, each in SECTIONS.items() if FLAGS[name] in flags_of(each))
    return getattr(getattr(load(texts, environment), section), FLAGS[name].field)


@pytest.mark.parametrize(
    ("name", "text", "expected"),
    [
        ("tls", "off", "off"),
        ("tls", "False", "off"),
        ("tlsAuthClients", "no", "no"),
        ("tlsAuthClients", "true", "yes"),
        ("console", "no", False),
        ("logLevel", "INFO", "info"),
        ("logLevel", "warn", "warning"),
        ("drainTime", "0", 0),
        ("requestTimeout", "5 s", 5),
        ("rawRetention", "7d", 7 * 86400),
        ("redisBusyReplyThreshold", "1.1s", 1100),
        ("redisMaxClients", "10_000", 10000),
        ("storageMapBytes", "2 GiB", 2 << 30),
        ("storageMapBytes", "1.5gb", 3 << 29),
        ("raftId", "0123", "0123"),
        ("raftId", "1.10", "1.10"),
        ("raftId", "on", "on"),
        ("redisRequirePass", "007", "007"),
        ("redisAddress", "redis://a:6380", Address("a", 6380)),
        ("dynamoAddress", "http://a:8000/", Address("a", 8000)),
        ("redisSentinelMasters", "a, b c", ("a", "b", "c")),
        ("raftDataDir", "~/data", Path("/home/ann/data")),
        ("raftDataDir", "$HOME/a b", Path("/home/ann/a b")),
        ("raftDataDir", "/a/$HOME", Path("/a/$HOME")),
    ],
)
def test_a_value_means_the_same_everywhere(
    name: str, text: str, expected: object, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HOME", "/home/ann")
    variable = FLAGS[name].environment
    assert value_of(name, {name: text}, {}) == expected
    assert value_of(name, {}, {variable: text if FLAGS[name].secret else f'"{text}"\r'}) == expected
    files = {
        "a.YML": f"{name}: {text}  # why",
        "a.toml": f'{name} = "{text}"',
        "a.json": json.dumps({name: text}),
        "a.conf": f"; why\n{name} {text}",
        ".env": f"export {variable}='{text}' # why",
    }
    for file, content in files.items():
        (tmp_path / file).write_text(f"{content}\n", "utf-16" if file == "a.conf" else "utf-8-sig", newline="\r\n")
        assert value_of(name, {"config": str(tmp_path / file)}, {}) == expected, file


@pytest.mark.parametrize(
    ("file", "content", "name", "expected"),
    [
        ("a.yaml", "metricsAddress:", "metricsAddress", None),
        ("a.yaml", "redisMaxClients: 0x10", "redisMaxClients", 16),
        ("a.yaml", "redisSentinelMasters: [a, 1]", "redisSentinelMasters", ("a", "1")),
        ("a.yaml", "raftId: 1\nraftBootstrapMembers:\n- 1: a:1", "raftBootstrapMembers", MEMBERS.parse("1=a:1")),
        ("a.toml", "tls = false\ndrainTime = 0", "tls", "off"),
        ("a.conf", "redisRequirePass = a#b=c", "redisRequirePass", "a#b=c"),
        ("a.conf", 'redisRequirePass = "a #b" # c', "redisRequirePass", "a #b"),
    ],
)
def test_what_only_files_have(file: str, content: str, name: str, expected: object, tmp_path: Path) -> None:
    (tmp_path / file).write_text(content)
    assert value_of(name, {"config": str(tmp_path / file)}, {}) == expected


@pytest.mark.parametrize(("value", "cause"), [("a #b", "may begin a comment"), ("#a", "line 1"), ("", "no value")])
def test_a_password_is_not_cut_or_lost(value: str, cause: str, tmp_path: Path) -> None:
    (tmp_path / "a.conf").write_text(f"redisRequirePass = {value}")
    with pytest.raises(UsageError, match=cause):
        load({"config": str(tmp_path / "a.conf")}, {})


@pytest.mark.parametrize(
    ("name", "text", "cause"),
    [
        ("electionTimeout", "1000", "the unit is missing; write 1000s or 1000ms"),
        ("rawRetention", "1M", "minutes or months"),
        ("storageMapBytes", "1,5gb", "a size is expected"),
        ("storageMapBytes", "64.000", "bytes have no fractions"),
        ("tls", "on", "must be one of off, allow, prefer, require"),
        ("redisAddress", "6379", "the host is missing"),
        ("redisAddress", "rediss://a:1", "does not turn on TLS"),
        ("redisAddress", "redis://ann@a:1", "without the other parts of a URL"),
        ("redisAddress", "fe80::1", r'such as "\[fe80::1\]'),
        ("address", "a:1,b:2", "is not a host name"),
    ],
)
def test_the_cause_of_a_refusal(name: str, text: str, cause: str) -> None:
    with pytest.raises(UsageError, match=cause):
        load({name: text}, {})


def test_a_directory_that_has_the_written_name_is_still_used(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "~" / "data").mkdir(parents=True)
    assert load({"raftDataDir": "~/data"}, {}).raft.data_dir == Path("~/data")


SPACE = st.sampled_from(["", " ", "\t"])


@given(st.integers(0, 10**18 - 1), st.sampled_from(["", "b", "k", "KB", "m", "mb", "G", "Gb"]), SPACE)
def test_the_sizes_of_redis_keep_their_meaning(number: int, unit: str, space: str) -> None:
    assert parse_any_size(f"{number}{space}{unit}") == parse_size(f"{number}{unit}")


@given(st.integers(0, 4000), st.integers(1, 4), st.sampled_from(["i", "iB", "b"]))
def test_binary_sizes(quarters: int, power: int, end: str) -> None:
    assert parse_any_size(f"{quarters / 4}{' KMGT'[power]}{end}") == quarters * 1024**power // 4


UNITS = {"ms": "milliseconds", "s": "seconds", "m": "minutes", "h": "hours", "d": "days", "w": "weeks"}


@given(st.dictionaries(st.sampled_from(list(UNITS)), st.integers(0, 99), min_size=1), SPACE, st.booleans())
def test_a_duration_is_the_sum_of_its_parts(parts: dict[str, int], space: str, in_words: bool) -> None:
    text = space.join(f"{count}{space}{UNITS[unit] if in_words else unit}" for unit, count in parts.items())
    expected = timedelta(**{UNITS[unit]: count for unit, count in parts.items()})
    assert parse_duration(text) == pytest.approx(expected.total_seconds())
    earliest, found = datetime.now(UTC), parse_time(f"{text} ago")
    assert found is not None
    assert earliest <= found + expected + timedelta(microseconds=1) <= datetime.now(UTC) + timedelta(microseconds=2)


@given(
    st.lists(
        st.builds(Address, st.ip_addresses().map(str), st.integers(1, 65535)), min_size=1, max_size=3, unique=True
    ).filter(lambda addresses: not any(address.every_interface for address in addresses)),
    st.sampled_from([",", ", ", " ", ";", "\n"]),
    SPACE,
)
def test_lists_with_any_separator(addresses: list[Address], separator: str, space: str) -> None:
    assert list(ADVERTISED_ADDRESSES.parse(separator.join(map(str, addresses)))) == addresses
    members = MEMBERS.parse(separator.join(f"n{n}{space}={space}{each}" for n, each in enumerate(addresses)))
    assert [member.address for member in members] == addresses
