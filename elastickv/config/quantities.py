"""Parses and shows sizes, durations and times. A parser raises ValueError with the reason."""

from __future__ import annotations

import re
from datetime import UTC, datetime, timedelta
from fractions import Fraction

NUMBER = r"[0-9](?:_?[0-9]){0,17}"
_DECIMAL = rf"{NUMBER}(?:\.[0-9]*)?|\.[0-9]+"

# ---- sizes ----------------------------------------------------------------------------------------------------------

_REDIS_UNITS = {"": 1, "b": 1, "k": 10**3, "kb": 1 << 10, "m": 10**6, "mb": 1 << 20, "g": 10**9, "gb": 1 << 30}
_SIZE_UNITS = _REDIS_UNITS | {"t": 10**12, "tb": 1 << 40, "byte": 1, "bytes": 1}
_SIZE_UNITS |= {letter + end: _SIZE_UNITS[letter + "b"] for letter in "kmgt" for end in ("i", "ib")}


def parse_size(text: str) -> int:
    """Parse a size exactly as Redis does: 1k is 1000 bytes, 1kb is 1024 bytes. Letters may have any case."""
    match = re.fullmatch(r"([0-9]{1,19})([a-z]{0,2})", text.lower())
    if match is None or match[2] not in _REDIS_UNITS:
        raise ValueError("a size is expected, such as 64mb, 512kb or 1048576")
    return int(match[1]) * _REDIS_UNITS[match[2]]


def parse_any_size(text: str) -> int:
    """Like `parse_size`, but also accept 2GiB, 2Gi, 2 GB, 1.5gb and 1tb."""
    match = re.fullmatch(rf"({_DECIMAL})\s*([a-z]*)", text.lower())
    if match is None or match[2] not in _SIZE_UNITS:
        raise ValueError("a size is expected, such as 64mb, 1.5GiB or 1048576")
    if _SIZE_UNITS[match[2]] == 1 and "." in match[1]:
        raise ValueError("bytes have no fractions; omit the dot, or add a unit, such as 1.5mb")
    return int(Fraction(match[1]) * _SIZE_UNITS[match[2]])


def show_size(count: int) -> str:
    for unit in ("gb", "mb", "kb"):
        if count and count % _SIZE_UNITS[unit] == 0:
            return f"{count // _SIZE_UNITS[unit]}{unit}"
    return str(count)


# ---- durations ------------------------------------------------------------------------------------------------------

_TIME_UNITS = {
    name: seconds
    for seconds, names in {
        1e-9: "ns",
        1e-6: "us µs μs",
        1e-3: "ms msec msecs millisecond milliseconds",
        1.0: "s sec secs second seconds",
        60.0: "m min mins minute minutes",
        3600.0: "h hr hrs hour hours",
        86400.0: "d day days",
        604800.0: "w week weeks",
    }.items()
    for name in names.split()
}
_DURATION_PART = re.compile(rf"({_DECIMAL})\s*([a-zA-Zµμ]+)\s*")


def parse_duration(text: str) -> float:
    """Parse a duration as Go does (100ms, 1.5s, 1m30s) or as systemd does (5 s, 2 min, 7d), and return seconds."""
    if re.fullmatch(_DECIMAL, text):
        if float(text):  # etcd and Redis mean milliseconds by it, sleep means seconds
            raise ValueError(f"the unit is missing; write {text}s or {text}ms, for example")
        return 0.0
    total, position = 0.0, 0
    while (part := _DURATION_PART.match(text, position)) and part[2].lower() in _TIME_UNITS:
        if part[2] == "M":
            raise ValueError("M may be minutes or months; write m for minutes, or d for days")
        total += float(part[1]) * _TIME_UNITS[part[2].lower()]
        position = part.end()
    if position == 0 or position != len(text):
        raise ValueError("a duration is expected, such as 100ms, 5s, 1m30s or 7d")
    return round(total, 9)


def show_duration(seconds: float) -> str:
    if seconds and seconds < 1:
        return f"{seconds * 1000:.12g}ms"
    for unit, name in ((3600, "h"), (60, "m")):
        if seconds and seconds % unit == 0:
            return f"{seconds / unit:.12g}{name}"
    return f"{seconds:.12g}s"


# ---- times ----------------------------------------------------------------------------------------------------------

_TIME = re.compile(
    r"""(?P<date> \d{4} ([-/]?) \d\d \2 \d\d )
        (?: (?: T | ,?\ + )
            (?P<time> \d?\d:\d\d (?: :\d\d (?:[.,]\d+)? )? | \d{4} (?: \d\d (?:[.,]\d+)? )? | \d\d (?=Z?$) )
            (?: \ * (?:Z|UTC|GMT) )?
            (?: \ * (?P<zone> [+-]\d\d (?: :?\d\d )? ) (?: \ + [A-Z]{2,5} )? )?
        )?""",
    re.ASCII | re.IGNORECASE | re.VERBOSE,
)


def parse_time(text: str) -> datetime | None:
    """Parse a point in time, which is UTC if it has no zone. Abbreviations of other zones are refused, because they are
    ambiguous."""
    if not text:
        return None
    text = text.strip()
    if text.lower().endswith(" ago"):
        return datetime.now(UTC) - timedelta(seconds=min(parse_duration(text[:-4].lower().strip()), 10**10))
    if found := re.fullmatch(r"@?([0-9]{10}(?:\.[0-9]+)?)|([0-9]{13})", text):
        return datetime.fromtimestamp(float(found[1] or int(found[2]) / 1000), UTC)
    found = _TIME.fullmatch(text)
    if found is None:
        raise ValueError("a time such as 2026-12-17 14:05:00 (UTC), 2026-12-17 15:05 +01:00 or 10 min ago is expected")
    clock = re.sub("^(?=[0-9]:)", "0", found["time"] or "00:00")
    return datetime.fromisoformat(f"{found['date'].replace('/', '-')}T{clock}{found['zone'] or 'Z'}")
