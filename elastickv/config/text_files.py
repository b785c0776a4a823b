"""Reads the files that people write, whichever editor or shell has saved them."""

from __future__ import annotations

import json
from pathlib import Path


def read_text(path: Path) -> str:
    """Return the text without byte order marks, and with \\n as the end of lines. Raises ValueError with the reason."""
    try:
        data = path.read_bytes()
    except OSError as error:
        raise ValueError(f"the file cannot be read: {error.strerror}") from None
    try:
        text = data.decode(json.detect_encoding(data))  # UTF-8, UTF-16 or UTF-32, with or without a mark
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        raise ValueError(f"line {line} is not UTF-8 text; save the file as UTF-8") from None
    # Files that were joined have a mark at the beginning of each part.
    return "\n".join(line.lstrip("\ufeff") for line in text.replace("\r\n", "\n").replace("\r", "\n").split("\n"))


def content_lines(path: Path, comments: tuple[str, ...] = ("#",)) -> list[tuple[int, str]]:
    """Return the lines that are neither empty nor comments, stripped and with their numbers. Raises ValueError."""
    lines = enumerate(map(str.strip, read_text(path).splitlines()), 1)
    return [(number, line) for number, line in lines if line and not line.startswith(comments)]


def unquoted(text: str) -> str:
    """Remove the spaces and the quotes around a value. `docker run --env-file`, for example, leaves them in it."""
    text = text.strip()
    return text[1:-1] if len(text) > 1 and text[0] == text[-1] and text[0] in "'\"" else text
