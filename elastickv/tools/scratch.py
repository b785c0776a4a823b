"""Applies --scratch to the temporary files of `import` and `export`."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from elastickv.config import UsageError


@contextmanager
def temporary_files_in(scratch: Path | None) -> Iterator[None]:
    """Make `scratch`, if it is given, the directory for temporary files.

    If TMPDIR cannot be written, Python falls back to /tmp, which may not be encrypted. --scratch has no fallback.
    """
    former = tempfile.tempdir
    if scratch is not None:
        try:
            tempfile.TemporaryFile(dir=scratch).close()
        except OSError as error:
            raise UsageError(f'--scratch: "{scratch}" cannot be written: {error.strerror}') from None
        tempfile.tempdir = str(scratch)
    try:
        yield
    finally:
        tempfile.tempdir = former
