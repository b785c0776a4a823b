"""The formats of the files with passwords, tokens and access keys (docs/credentials.md).

All functions raise ValueError with the reason. The reason has the number of the line, but never its text.
"""

from __future__ import annotations

import csv
import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from elastickv.config.text_files import content_lines, read_text, unquoted

_COMMENT: Final = re.compile(r"#+(\s|$)")
_ASSIGNMENT: Final = re.compile(r"requirepass\s|(export\s+)?\w*(pass|password|token|secret)\s*[=:]", re.IGNORECASE)
_AS_SECRET: Final = "if it is a secret, put a tab before and after it"
"""Earlier releases strip the tabs, so they read the same secret. A comment has no tab at both ends."""


def passwords(path: Path, *, only_first: bool = False, may_begin_empty: bool = False) -> tuple[list[str], list[str]]:
    """Return the secrets that a node accepts, and notes about lines that may have been meant differently.

    Each line is a secret, with all its characters except the spaces around it.
    """
    lines = [(number, line) for number, line in enumerate(read_text(path).splitlines(), 1) if line.strip()]
    if lines and lines[0][0] > 1 and not may_begin_empty:
        # A template whose variable for the current password was empty leaves only the previous ones.
        raise ValueError("its first line is empty; write the secret there, or remove the line")
    found, notes = [], []
    for number, line in lines:
        text = line.strip()
        if text.startswith("#") and not line[0] == line[-1] == "\t":
            if _COMMENT.match(text):
                notes.append(f"line {number} is a comment; {_AS_SECRET}")
                continue
            if len(lines) > 1:  # otherwise, it can only be the secret
                raise ValueError(
                    f"line {number} may be a comment or a secret: if it is a comment, write a space after the #; "
                    f"{_AS_SECRET}"
                )
        elif _ASSIGNMENT.match(text):
            notes.append(f"all of line {number} is the secret, including what looks like the name of a setting")
        found.append(text)
        if only_first:
            break
    if not found:
        raise ValueError("; ".join(["the file contains no secret", *notes[:1]]))
    return found, notes


def passwords_to_try(path: Path) -> list[str]:
    """Return the passwords that a client should try, in order. The server decides, so no line is ambiguous.

    A password of an ACL user or of another server may have spaces around it.
    """
    lines = sorted(read_text(path).splitlines(), key=lambda line: line.lstrip(" ").startswith("#"))
    return list(dict.fromkeys(text for line in lines if line.strip() for text in (line, line.strip())))


def tokens(path: Path, roles: Sequence[str]) -> dict[str, str]:
    """Return the role of each token."""
    found = {}
    for number, line in content_lines(path):
        # The role has no "=", but a token in Base64 may end with it.
        parts = re.fullmatch(r"(\S+)(?:\s+=\s*|\s+|=)(\w+)(?:\s+#.*)?", line)
        if parts is None or parts[2].lower() not in roles:
            raise ValueError(f"line {number} is not `token role`; the roles are {', '.join(roles)}")
        found[parts[1]] = parts[2].lower()
    return found


# ---- access keys ----------------------------------------------------------------------------------------------------

_AWS_LINE: Final = re.compile(r"(?:export\s+)?([\w.-]+)\s*[=:]\s*(.*?)(?:\s+[#;].*)?")
_AWS_NAMES: Final = ("aws_access_key_id", "aws_secret_access_key", "aws_session_token")
_COLUMNS: Final = ("accesskeyid", "secretaccesskey", "sessiontoken")

_Numbered = Sequence[tuple[int, str]]


class _AccessKey(NamedTuple):
    line_number: int
    key_id: str
    secret: str
    session_token: str


def access_keys(path: Path) -> dict[str, tuple[str, str]]:
    """Return the secret and the session token, which may be empty, for the ID of each access key."""
    lines = content_lines(path)
    is_of_aws = any((parts := _AWS_LINE.fullmatch(line)) and parts[1].lower() in _AWS_NAMES for _, line in lines)
    if delimiter := next(
        (candidate for _, line in lines for candidate in ",;\t|" if _header(line.split(candidate))), ""
    ):
        keys = _table(read_text(path), delimiter)
    else:
        keys = _profiles(lines) if is_of_aws else _plain_keys(lines)
    found: dict[str, tuple[str, str]] = {}
    for number, key_id, secret, token in keys:
        # Several profiles may have the same key.
        if key_id in found and not (is_of_aws and found[key_id] == (secret, token)):
            raise ValueError(f"line {number} names an access key ID again")
        found[key_id] = secret, token
    if not found:
        raise ValueError("the file contains no credentials")
    return found


def _plain_keys(lines: _Numbered) -> Iterator[_AccessKey]:
    for number, line in lines:
        words = re.split(r"\s#+\s", line)[0].split()
        if len(words) > 2 and not words[-1].strip("#"):
            del words[-1]
        if len(words) > 2 and words[1] == "=":
            del words[1]
        elif len(words) == 1:
            words = [word for word in words[0].split("=", 1) if word]
        if len(words) > 2 and words[2].startswith("#"):
            raise ValueError(f"line {number} may end with a comment or a session token; write a space after the #")
        if len(words) not in (2, 3) or words[1] == "=" or words[0].endswith(("=", ":", ",")):
            raise ValueError(f"line {number} is not `accessKeyId secretAccessKey [sessionToken]`")
        yield _AccessKey(number, words[0], words[1], words[2] if len(words) == 3 else "")


def _table(text: str, delimiter: str) -> Iterator[_AccessKey]:
    """Read the CSV file of the AWS console, also after a spreadsheet has saved it. Other columns are skipped."""
    names: list[str] = []
    for number, row in _rows(text, delimiter):
        cells = [re.split(r"\s#", cell)[0].strip() for cell in row]
        if not any(cells) or (not names and cells[0].lower().startswith("sep=")):
            continue
        if header := _header(cells):
            names = [*header, _COLUMNS[2]] if len(header) == 2 else header
        elif not names:
            raise ValueError(f"line {number} is above the names of the columns; delete it, or write # before it")
        elif len(cells) == 1:
            yield from _plain_keys([(number, row[0])])
        else:
            values = dict(zip(names, cells, strict=False))
            key_id, secret, token = (values.get(name, "") for name in _COLUMNS)
            if any(cells[len(names) :]) or len(key_id.split()) != 1 or len(secret.split()) != 1:
                raise ValueError(f"line {number} does not have one word each under Access key ID and Secret access key")
            yield _AccessKey(number, key_id, secret, token)


def _rows(text: str, delimiter: str) -> Iterator[tuple[int, list[str]]]:
    lines = ("\n" if line.lstrip().startswith("#") else f"{line.rstrip(' ')}\n" for line in text.split("\n"))
    rows = csv.reader(lines, delimiter=delimiter, skipinitialspace=True, strict=True)
    try:
        yield from ((rows.line_num, row) for row in rows)
    except csv.Error as error:
        raise ValueError(f"line {rows.line_num} is not CSV; check the quotes up to there: {error}") from None


def _header(cells: Sequence[str]) -> list[str]:
    """Return the names of the columns, if this row has them."""
    names = [re.sub(r"[\W_]", "", cell.lower()).removeprefix("aws") for cell in cells]
    return names if all(name in names for name in _COLUMNS[:2]) else []


def _profiles(lines: _Numbered) -> Iterator[_AccessKey]:
    """Read ~/.aws/credentials, or the same names as variables of a shell. Other names, such as region, are skipped."""
    profiles: list[dict[str, tuple[int, str]]] = [{}]
    for number, line in lines:
        if line.startswith("["):
            profiles.append({})
        elif not line.startswith(";"):
            parts = _AWS_LINE.fullmatch(line)
            if parts is None:
                raise ValueError(f"line {number} is not `name = value`, as the others in a credentials file of AWS")
            if (name := parts[1].lower()) in profiles[-1]:
                raise ValueError(f"line {number} sets {name} again; begin each key with a line such as [shop]")
            if name in _AWS_NAMES:
                profiles[-1][name] = number, unquoted(parts[2])
    for profile in filter(None, profiles):
        number, _ = min(profile.values())
        key_id, secret, token = (profile.get(name, (0, ""))[1] for name in _AWS_NAMES)
        if not key_id or not secret:
            raise ValueError(f"the key in line {number} has no {_AWS_NAMES[bool(key_id)]}")
        yield _AccessKey(number, key_id, secret, token)
