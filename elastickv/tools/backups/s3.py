"""The objects below a prefix of a bucket, over the protocol of S3."""

from __future__ import annotations

import re
import secrets
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any, Final

import botocore.session
from botocore import exceptions
from botocore.config import Config
from botocore.parsers import ResponseParserError

from elastickv.config import UsageError

CONNECTIONS: Final = 16
_FORM: Final = "write s3:https://HOST[:PORT]/BUCKET/PREFIX, or s3://BUCKET/PREFIX for AWS"
_REGION_IN_HOST: Final = re.compile(r"s3[.-](?:dualstack\.)?([a-z]+-[a-z-]+-\d+)\.")
_CONFIG: Final = Config(
    connect_timeout=5,
    read_timeout=10,
    retries={"mode": "standard", "total_max_attempts": 3},
    max_pool_connections=2 * CONNECTIONS,
    # Not all providers know the newer checksums of AWS, and the encryption detects damage.
    request_checksum_calculation="when_required",
    response_checksum_validation="when_required",
)


class Conflict(OSError):
    """The object is not as the condition of a write demands."""


@dataclass(frozen=True, slots=True)
class Location:
    endpoint: str
    """Empty for the usual one of AWS."""
    bucket: str
    prefix: str
    """Empty, or with a slash at its end."""

    @classmethod
    def parse(cls, text: str) -> Location:
        """Accept the forms of restic, and that of the AWS CLI. Raises UsageError."""
        scheme, slashes, rest = text[3:].partition("//") if re.match(r"(\w+:)?//", text[3:]) else ("", "", text[3:])
        first, *names = [name for name in rest.split("/") if name] or [""]
        if re.match(r"[^/]*@|[^/\[]*:(?!\d+/).*@", rest):
            raise UsageError("the location of the archive must not contain keys: set AWS_ACCESS_KEY_ID and so on")
        if slashes and not scheme and ":" not in first and not first.endswith(".amazonaws.com"):
            host, names = "", [first, *names]
        else:
            host = "" if first == "s3.amazonaws.com" else first
        scheme = scheme.lower() or "https:"
        if (
            scheme not in ("http:", "https:")
            or rest.startswith("/")
            or not names
            or not re.fullmatch(r"[\w.-]+", names[0], re.ASCII)
        ):
            raise UsageError(f'"{text}" is not a location in a bucket: {_FORM}')
        if {".", ".."} & set(names):
            raise UsageError(f'"{text}" must not have . or .. as a part of its path')
        return cls(host and f"{scheme}//{host}", names[0], "".join(f"{name}/" for name in names[1:]))


@dataclass(frozen=True, slots=True)
class Listed:
    name: str
    size: int
    modified: float


class Objects:
    """Names are relative to the prefix. Threads may share this.

    All methods raise PermissionError if the settings are the cause, and otherwise ConnectionError."""

    def __init__(self, location: Location, text: str, environment: Mapping[str, str]) -> None:
        """`text` names the location in messages. Raises UsageError."""
        self.text = text
        self._bucket, self._prefix = location.bucket, location.prefix
        in_host = _REGION_IN_HOST.match(location.endpoint.partition("//")[2])
        try:
            session = botocore.session.Session()
            region = environment.get("AWS_REGION") or (in_host and in_host[1]) or session.get_config_variable("region")
            self._client = session.create_client(
                "s3", region or "us-east-1", endpoint_url=location.endpoint or None, config=_CONFIG
            )
        except (exceptions.BotoCoreError, ValueError) as error:
            # The message about a file may quote its lines.
            raise UsageError(f"{text} cannot be used: {str(error).splitlines()[0]}") from None

    def get(self, name: str) -> tuple[bytes, str]:
        """Return the content and its version. Raises FileNotFoundError."""
        with self._errors("read", name):
            answer = self._client.get_object(Bucket=self._bucket, Key=self._prefix + name)
            return answer["Body"].read(), answer["ETag"]

    def put(self, name: str, data: bytes, replaces: str | None = None) -> str:
        """Return the new version. `replaces` is the one that the object must have, or empty if it must not exist.

        Raises Conflict, also if an attempt has succeeded whose answer was lost."""
        condition = {} if replaces is None else {"IfMatch": replaces} if replaces else {"IfNoneMatch": "*"}
        try:
            with self._errors("write", name):
                answer = self._client.put_object(Bucket=self._bucket, Key=self._prefix + name, Body=data, **condition)
        except FileNotFoundError as error:
            raise Conflict(str(error)) from None
        return str(answer["ETag"])

    def delete(self, name: str) -> None:
        with suppress(FileNotFoundError), self._errors("delete", name):
            self._client.delete_object(Bucket=self._bucket, Key=self._prefix + name)

    def below(self, folder: str) -> list[Listed]:
        """Return all objects whose names begin with this."""
        return [
            Listed(one["Key"].removeprefix(self._prefix), one["Size"], one["LastModified"].timestamp())
            for one in self._list(folder, "Contents")
        ]

    def folders(self, folder: str) -> list[str]:
        """Return the names that follow this one, up to the next slash."""
        return [one["Prefix"].split("/")[-2] for one in self._list(folder, "CommonPrefixes", Delimiter="/")]

    def try_writing(self) -> None:
        """Some providers ignore conditions, and then two archivers would overwrite each other's objects."""
        name = f"trial-{secrets.token_hex(8)}"
        first = self.put(name, b"first")
        try:
            with suppress(Conflict):
                self.put(name, b"second", first)
            supported = self.get(name)[0] == b"second"
            for replaces in ("", first):
                with suppress(Conflict):
                    self.put(name, b"third", replaces)
                    supported = False
        finally:
            self.delete(name)
        if not supported:
            raise PermissionError(
                f"{self.text} cannot hold an archive: its server does not support conditional writes "
                "(If-None-Match and If-Match)"
            )

    def close(self) -> None:
        self._client.close()

    def _list(self, folder: str, kind: str, **options: str) -> list[Any]:
        with self._errors("list", folder):
            pages = self._client.get_paginator("list_objects_v2").paginate(
                Bucket=self._bucket, Prefix=self._prefix + folder, **options
            )
            return [one for page in pages for one in page.get(kind, ())]

    @contextmanager
    def _errors(self, verb: str, name: str) -> Iterator[None]:
        """The messages do not have the name, so that a lasting problem is logged once."""
        what = f"cannot {verb} {self.text}"
        try:
            yield
        except exceptions.ClientError as error:
            status, details = error.response["ResponseMetadata"]["HTTPStatusCode"], error.response.get("Error", {})
            reason = f"{what}: {details.get('Code') or status}: {details.get('Message') or 'no reason is given'}"
            if details.get("Code") == "NoSuchKey":
                raise FileNotFoundError(f"{self.text}/{name} does not exist") from None
            if status == 412:
                raise Conflict(f"{self.text}/{name} was written by another process") from None
            passes = (status >= 500 and status != 501) or status in (408, 409, 429)
            raise (ConnectionError if passes or details.get("Code") == "RequestTimeout" else PermissionError)(
                reason
            ) from None
        except exceptions.NoCredentialsError:
            raise PermissionError(f"{what}: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY") from None
        except exceptions.SSLError as error:
            cause = error.kwargs["error"]
            if "EOF" in str(cause):
                raise ConnectionError(f"{what}: {cause}") from None
            raise PermissionError(f"{what}: {cause}; AWS_CA_BUNDLE can name the file of a private authority") from None
        except (exceptions.BotoCoreError, ResponseParserError) as error:
            without_url = str(error).partition(': "')[0]
            raise ConnectionError(f"{what}: {without_url}") from None
