"""The objects below a prefix of a bucket, over the protocol of S3."""

from __future__ import annotations

import hashlib
import math
import re
import threading
import time
from base64 import b64encode
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from operator import methodcaller
from typing import Any, Final, TypeVar

from botocore import exceptions, xform_name
from botocore.config import Config
from botocore.parsers import ResponseParserError
from urllib3.exceptions import HTTPError

from elastickv.config import UsageError
from elastickv.config.redaction import shown
from elastickv.tools.archives.archive import InColdStorage
from elastickv.tools.object_storage.s3_credentials import connect

T = TypeVar("T")

CONNECTIONS: Final = 16
_FORM: Final = "write s3:https://HOST[:PORT]/BUCKET/PREFIX, or s3://BUCKET/PREFIX for AWS"
_ENCODING: Final = "in a password, write / ? # as %2F %3F %23"
_VERBS: Final = {"GetObject": "read", "PutObject": "write", "DeleteObject": "delete"}
_NO_KEYS: Final = "NoCredentials"
_CREDENTIAL_ERRORS: Final = (
    _NO_KEYS, "AccessDenied", "ExpiredToken", "InvalidAccessKeyId", "InvalidToken", "InvalidTokenId",
    "SignatureDoesNotMatch", "Unauthorized",
)  # fmt: skip
_DENIED: Final = ("AccessDenied", "Unauthorized", "403")
"""The status is the code of an answer that has no other."""
_RENEW_SECONDS: Final = 5.0
"""The least time between two readings of the access keys."""
_THROTTLED_SECONDS: Final = 1.1
"""Cloudflare R2 accepts one write to a name in a second."""
_ATTEMPTS: Final = 3
_READ_BYTES: Final = 64 << 10
"""A broken download loses at most so much."""
_CONFIG: Final = Config(
    connect_timeout=5,
    read_timeout=10,
    retries={"mode": "standard", "total_max_attempts": _ATTEMPTS},
    max_pool_connections=2 * CONNECTIONS,
    # Not all providers know the newer checksums of AWS, and the encryption detects damage.
    request_checksum_calculation="when_required",
    response_checksum_validation="when_required",
)


def _md5(data: bytes) -> str:
    return b64encode(hashlib.md5(data, usedforsecurity=False).digest()).decode()


def _use_md5(params: dict[str, Any], context: dict[str, Any], **_: object) -> None:
    """Where an operation requires a checksum, send Content-MD5, which all providers know, instead of botocore's."""
    if context.get("checksum", {}).pop("request_algorithm", None):
        params["headers"]["Content-MD5"] = _md5(params["body"])


def _new_client(endpoint: str, environment: Mapping[str, str]) -> Any:
    client = connect(endpoint, environment, _CONFIG)
    client.meta.events.register("before-call.s3", _use_md5)
    return client


class Conflict(OSError):
    """The object is not as the condition of a write demands."""


class Refused(PermissionError):
    def __init__(self, message: str, code: str, reason: str = "") -> None:
        """`code` is the error code of S3, such as AccessDenied, and `reason` the server's explanation of it."""
        super().__init__(message)
        self.code = code
        self.reason = reason or message

    @property
    def lacks_permission(self) -> bool:
        """Whether more permissions for the access keys could help."""
        return self.code in _DENIED


class Unsupported(Refused):
    """The server does not know the operation, or one of its headers."""


class _Throttled(ConnectionError):
    pass


@dataclass(frozen=True, slots=True)
class Location:
    endpoint: str
    """The URL of the server; empty for the default endpoint of AWS."""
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
            raise UsageError(f'"{shown(text)}" is not a location in a bucket: {_FORM}')
        if {".", ".."} & set(names):
            raise UsageError(f'"{shown(text)}" must not have . or .. as a part of its path')
        return cls(host and f"{scheme}//{host}", names[0], "".join(f"{name}/" for name in names[1:]))


@dataclass(frozen=True, slots=True)
class ListedObject:
    name: str
    size: int
    modified: float


class Objects:
    """The objects below a prefix of a bucket.

    Names are relative to the prefix. Threads may share this.

    All methods raise PermissionError if the settings are the cause, and otherwise ConnectionError.
    """

    def __init__(self, location: Location, text: str, environment: Mapping[str, str]) -> None:
        """`text` names the location in messages. Raises UsageError."""
        self.text = text
        self.prefix = location.prefix
        self.quoted_etags = True
        """The form of If-Match, which `bucket_check.try_conditions` finds out."""
        self._bucket = location.bucket
        self._connect = partial(_new_client, location.endpoint, environment)
        self._renewing = threading.Lock()
        self._renewed_at = -math.inf
        try:
            self._client = self._connect()
        except (exceptions.BotoCoreError, ValueError) as error:
            # The message about a file may quote its lines.
            raise UsageError(f"{text} cannot be used: {shown(str(error).splitlines()[0])}") from None
        self.endpoint = str(self._client.meta.endpoint_url)

    def get(self, name: str, version_id: str = "") -> tuple[bytes, str]:
        """Return the content and its ETag. A broken download continues as long as it gets further.

        Raises FileNotFoundError and InColdStorage."""
        version = {"VersionId": version_id} if version_id else {}
        answer = self.request("GetObject", name, **version)
        parts: list[bytes] = []
        failures = furthest_bytes = 0
        while True:
            try:
                with self._errors("read", name), closing(answer["Body"]) as body:
                    while part := body.read(_READ_BYTES):
                        parts.append(part)
                return b"".join(parts), answer["ETag"]
            except ConnectionError:
                size = sum(map(len, parts))
                failures = 0 if size > furthest_bytes else failures + 1
                furthest_bytes = max(size, furthest_bytes)
                if failures == _ATTEMPTS:
                    raise
            answer = self._rest_of(name, version, size, answer["ETag"])
            if not answer.get("ContentRange"):
                parts.clear()

    def _rest_of(self, name: str, version: Mapping[str, str], offset: int, etag: str) -> Mapping[str, Any]:
        """Continue a broken download. If the object has been replaced, request all of it."""
        if offset:
            with suppress(Conflict, Refused):
                tag = etag if self.quoted_etags else etag.strip('"')
                return self.request("GetObject", name, **version, Range=f"bytes={offset}-", IfMatch=tag)
        return self.request("GetObject", name, **version)

    def put(self, name: str, data: bytes, replaces: str | None = None) -> str:
        """Write an object, and return its new ETag.

        `replaces` is the ETag that the object must have, or empty if the object must not exist. Raises Conflict, also
        if an attempt has succeeded whose answer was lost.
        """
        if replaces:
            condition = {"IfMatch": replaces if self.quoted_etags else replaces.strip('"')}
        else:
            condition = {} if replaces is None else {"IfNoneMatch": "*"}
        try:
            return str(self.write(name, data, **condition)["ETag"])
        except FileNotFoundError as error:
            raise Conflict(str(error)) from None

    def write(self, name: str, data: bytes, **options: str) -> Mapping[str, Any]:
        """Like `put`, but return the whole answer."""
        # Buckets with Object Lock demand a checksum, which botocore takes for optional.
        send = partial(self.request, "PutObject", name, Body=data, ContentMD5=_md5(data), **options)
        for _ in range(2):
            with suppress(_Throttled):
                return send()
            time.sleep(_THROTTLED_SECONDS)
        return send()

    def delete(self, name: str) -> None:
        with suppress(FileNotFoundError):
            self.request("DeleteObject", name)

    def below(self, folder: str, after: str = "") -> list[ListedObject]:
        """Return all objects whose names begin with `folder`, and come after the name `after`."""
        pages = self._pages("ListObjectsV2", folder, **({"StartAfter": self.prefix + after} if after else {}))
        return [
            ListedObject(listed["Key"].removeprefix(self.prefix), listed["Size"], listed["LastModified"].timestamp())
            for page in pages
            for listed in page.get("Contents", ())
        ]

    def folders(self, folder: str) -> list[str]:
        """Return the names of the folders directly below `folder`."""
        pages = self._pages("ListObjectsV2", folder, Delimiter="/")
        return [common["Prefix"].split("/")[-2] for page in pages for common in page.get("CommonPrefixes", ())]

    def versions(self, folder: str, after: str = "") -> list[Mapping[str, Any]]:
        """Like `below`, but return all versions and delete markers, as botocore describes them."""
        pages = self._pages("ListObjectVersions", folder, **({"KeyMarker": self.prefix + after} if after else {}))
        return [version for page in pages for version in (*page.get("Versions", ()), *page.get("DeleteMarkers", ()))]

    def request(self, operation: str, name: str = "", **options: Any) -> Mapping[str, Any]:
        """Call an operation of S3 for an object, or without a name for the bucket."""
        if name:
            options["Key"] = self.prefix + name
        call = methodcaller(xform_name(operation), Bucket=self._bucket, **options)
        answer: Mapping[str, Any] = self._with_present_keys(_VERBS.get(operation, "examine"), name, call)
        return answer

    def close(self) -> None:
        self._client.close()

    def _pages(self, operation: str, folder: str, **options: str) -> list[Mapping[str, Any]]:
        def read(client: Any) -> list[Mapping[str, Any]]:
            paginator = client.get_paginator(xform_name(operation))
            return list(paginator.paginate(Bucket=self._bucket, Prefix=self.prefix + folder, **options))

        return self._with_present_keys("list", folder, read)

    def _with_present_keys(self, verb: str, name: str, call: Callable[[Any], T]) -> T:
        """Make a request, and retry it with freshly read access keys if the keys were refused.

        botocore reads a credentials file only once. So after a refusal, the file may have newer keys.
        """
        client = self._client
        try:
            with self._errors(verb, name):
                return call(client)
        except Refused as error:
            if error.code not in _CREDENTIAL_ERRORS or not self._renew(client):
                raise
        with self._errors(verb, name):
            return call(self._client)

    def _renew(self, refused: object) -> bool:
        """Read the access keys again if that is due. Return whether there is a newer client than `refused`."""
        with self._renewing:
            if self._client is refused and time.monotonic() > self._renewed_at + _RENEW_SECONDS:
                self._renewed_at = time.monotonic()
                with suppress(exceptions.BotoCoreError, ValueError):  # the file is being written
                    self._client = self._connect()
            return self._client is not refused

    @contextmanager
    def _errors(self, verb: str, name: str) -> Iterator[None]:
        """Translate botocore's errors. Most messages omit the object, so that a lasting problem is logged once."""
        what = f"cannot {verb} {self.text}"
        try:
            yield
        except exceptions.ClientError as error:
            raise self._error_of(error.response, what, name) from None
        except exceptions.NoCredentialsError:
            raise Refused(f"{what}: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", _NO_KEYS) from None
        except exceptions.SSLError as error:
            cause = error.kwargs["error"]
            if "EOF" in str(cause) or "BAD_RECORD_MAC" in str(cause):
                raise ConnectionError(f"{what}: {cause}") from None
            raise PermissionError(f"{what}: {cause}; AWS_CA_BUNDLE can name the file of a private CA") from None
        except (exceptions.BotoCoreError, ResponseParserError, HTTPError) as error:  # the last while a body is read
            if "Failed to parse" in str(error):  # this quotes a part of the URL, which may be the password
                raise PermissionError(f"{what}: its URL or that of the proxy is invalid; {_ENCODING}") from None
            without_url = shown(re.split(""": "| b['"]""", str(error))[0])  # or without a header with a token
            raise ConnectionError(f"{what}: {without_url}") from None

    def _error_of(self, response: Mapping[str, Any], what: str, name: str) -> Exception:
        status, details = response["ResponseMetadata"]["HTTPStatusCode"], response.get("Error", {})
        code = str(details.get("Code") or status)
        explanation = details.get("Message") or "no reason is given"
        reason = f"{what}: {code}: {explanation}"
        if code in ("NoSuchKey", "NoSuchVersion"):
            return FileNotFoundError(f"{self.text}/{name} does not exist")
        if code == "InvalidObjectState":
            return InColdStorage(
                f"{self.text}/{name} is in cold storage ({details.get('StorageClass') or 'Glacier'}); to use it, "
                "restore the object at the provider first"
            )
        if status == 412:
            return Conflict(f"{self.text}/{name} was written by another process")
        if status == 429:
            return _Throttled(reason)
        if status == 501 or code == "NotImplemented":
            return Unsupported(reason, code, explanation)
        passes = status >= 500 or status in (408, 409) or code == "RequestTimeout"
        return ConnectionError(reason) if passes else Refused(reason, code, explanation)
