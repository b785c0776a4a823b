"""Keeps secrets out of the messages about mistakes, and finds the secrets in a command line.

After a mistake, nobody knows which text was meant to be a secret. So a text is not quoted if it may be one.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

HIDDEN: Final = "***"
SECRET_FLAGS: Final = ("redisRequirePass", "metricsToken")
"""The flags whose value is a secret. They are needed before the settings of a node are imported."""

_SECRET_WORD: Final = r"(?:pass(?:word)?|token|secret|key|credential|auth)s?"
_NAMED_SECRET: Final = re.compile(rf"""{_SECRET_WORD}[a-z_]*["']?[\s=:](.+)""", re.IGNORECASE | re.DOTALL)
_USER_IN_URL: Final = re.compile(r"(?::/+|^[^:]*:(?!/|.*://))(.+)@", re.DOTALL)
"""It ends at the last @, because a password may have any character. The scheme may be missing."""
_OPTIONS_IN_URL: Final = re.compile(r"://[^?]*\?(.+)", re.DOTALL)
_CUT_URL: Final = re.compile(r"://[^/:@\[]*:(?!\d*(?:[/\s,;=\"']|$))([^@]+)$")
"""What remains of a URL whose password has a space or an &, and no quotes."""
_NAME: Final = re.compile(rf"[a-z_-]*?{_SECRET_WORD}(?:[_-]?file)?|[a-z_.-]*", re.IGNORECASE)


def shown(text: str) -> str:
    """Return a text without the credentials of a URL, and without what follows a name such as `password=`."""
    for pattern in (_USER_IN_URL, _CUT_URL, _OPTIONS_IN_URL, _NAMED_SECRET):
        if found := pattern.search(text):
            text = text[: found.start(1)] + HIDDEN + text[found.end(1) :]
    return text


def shown_reason(text: str, error: ValueError) -> str:
    """Return why a text is invalid, without the quoted parts of a text that has a secret."""
    return str(error) if shown(text) == text else re.sub(r'(?s)".*"', f'"{HIDDEN}"', str(error))


def shown_name(name: str) -> str:
    """Return an unknown name of a flag or a setting, without a value that may be joined to it."""
    found = _NAME.match(name)
    assert found is not None
    return name if found[0] == name else found[0] + HIDDEN


def may_precede_secret(words: Sequence[str]) -> bool:
    """Whether a word after these may be a secret, or the rest of one that has a space."""
    return any(re.search(f"{_SECRET_WORD}|://", word, re.IGNORECASE) for word in words)


def path_of_secret(path: Path) -> Path:
    """Return the path of a file with a secret. If neither the file nor any of its directories exists, the path may be
    the secret itself. It is then replaced by a path that does not exist either, so that no message can show it."""
    is_path = any(os.path.lexists(part) for part in (path, *path.parents) if part.name)
    return path if is_path else Path(HIDDEN)


def secrets_in(words: Sequence[str]) -> Iterator[tuple[int, int, int]]:
    """Yield the number of each word of a command line that has a secret, and where the secret begins and ends."""
    flags = [dashes + name for name in SECRET_FLAGS for dashes in ("-", "--")]
    for number, word in enumerate(words):
        name, equals, _ = word.partition("=")
        if number and words[number - 1] in flags:
            yield number, 0, len(word)
        elif equals and name in flags:
            yield number, len(name) + 1, len(word)
        elif "://" in word:
            for found in filter(None, (_USER_IN_URL.search(word), _OPTIONS_IN_URL.search(word))):
                yield number, *found.span(1)
