"""Opens an archive by the text with which users name it. The libraries for buckets are only imported for a bucket."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from elastickv.tools.archives.store import Store

HELP: Final = """\
An archive can also be in object storage: s3:https://HOST[:PORT]/BUCKET/PREFIX, or s3://BUCKET/PREFIX at AWS. It is then
encrypted. Set ELASTICKV_ARCHIVE_PASSWORD_FILE or ELASTICKV_ARCHIVE_PASSWORD, and the variables of AWS, such as
AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_CA_BUNDLE.
"""


def is_archive(text: str) -> bool:
    return is_bucket(text) or Path(text).is_dir()


def open_store(location: str, as_of_ms: int | None = None) -> Store:
    """With `as_of_ms`, a bucket is read as it was at this time. Raises UsageError."""
    if is_bucket(location):
        from elastickv.tools.object_storage.bucket_store import BucketStore

        return BucketStore(location.strip(), os.environ, as_of_ms)
    from elastickv.config import UsageError
    from elastickv.tools.archives.directory_store import DirectoryStore

    if "://" in location and not Path(location).is_dir():
        raise UsageError("an archive is a directory, or in object storage: s3:https://HOST[:PORT]/BUCKET/PREFIX")
    return DirectoryStore(Path(location))


def is_bucket(text: str) -> bool:
    return text.lstrip().lower().startswith("s3:")
