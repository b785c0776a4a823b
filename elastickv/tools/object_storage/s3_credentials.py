"""Creates botocore's client, with the access keys as they are now."""

from __future__ import annotations

import logging
import os
import re
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import IO, Any, Final

import botocore.session
from botocore.config import Config

from elastickv.config.text_files import read_text, unquoted

_REGION_IN_HOST: Final = re.compile(r"s3[.-](?:dualstack\.)?([a-z]+-[a-z-]+-\d+)\.")
_KEY_LINE: Final = re.compile(r"(?i)(?:export\s+)?(aws_(?:access_key_id|secret_access_key|session_token))\s*[=:](.*)")
_COMMENT: Final = re.compile(r"\s[#;]")

logging.getLogger("botocore.credentials").setLevel(logging.WARNING)  # it would log each reading of the keys


def connect(endpoint: str, environment: Mapping[str, str], config: Config) -> Any:
    """Return a new S3 client. Raises BotoCoreError and ValueError."""
    session = botocore.session.Session()
    with _credentials_file(environment) as path:
        if path:
            session.set_config_variable("credentials_file", path)
        in_host = _REGION_IN_HOST.match(endpoint.partition("//")[2])
        region = environment.get("AWS_REGION") or (in_host and in_host[1]) or session.get_config_variable("region")
        return session.create_client("s3", region or "us-east-1", endpoint_url=endpoint or None, config=config)


def cleaned(text: str, profile: str) -> str:
    """Return a credentials file without what botocore would take for a part of a key: quotes, and comments after it."""
    lines = []
    for line in text.split("\n"):
        found = _KEY_LINE.fullmatch(line.strip())
        lines.append(f"{found[1].lower()} = {unquoted(_COMMENT.split(found[2])[0])}" if found else line)
    has_sections = any(line.lstrip().startswith("[") for line in lines)
    return "\n".join(lines if has_sections or not text.strip() else [f"[{profile}]", *lines])


def _file_in_memory() -> IO[str]:
    """Return a file without a name. A Python for old C libraries, such as conda's, lacks `memfd_create`."""
    if hasattr(os, "memfd_create"):
        return open(os.memfd_create("credentials"), "w", encoding="utf-8")
    return tempfile.TemporaryFile("w", encoding="utf-8", dir="/dev/shm")


@contextmanager
def _credentials_file(environment: Mapping[str, str]) -> Iterator[str]:
    """Provide the path of a cleaned copy, which is only in memory. The path is empty if there is no file."""
    path = Path(os.path.expanduser(environment.get("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials")))
    if not os.path.isfile(path) or not os.access(path, os.R_OK):
        yield ""
        return
    try:
        text = cleaned(read_text(path), environment.get("AWS_PROFILE", "default"))
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from None
    with _file_in_memory() as copy:
        copy.write(text)
        copy.flush()
        yield f"/proc/self/fd/{copy.fileno()}"
