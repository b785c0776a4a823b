"""Checks the signature of requests (AWS Signature Version 4).

The signature can be in the header Authorization or in the query string (presigned requests). The checks are in the same
order as in AWS: the presence of all parts, the date, the signed headers, the algorithm, the credential scope, the
access key, the signature, and the session token. The signature may be for any region, because all regions have the same
tables.

Source: AWS General Reference, "Signing AWS API requests". The messages are those of AWS.
"""

from __future__ import annotations

import hmac
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from hashlib import sha256
from pathlib import Path
from typing import Final
from urllib.parse import parse_qsl, quote

from elastickv.clock import Clock
from elastickv.config import secret_files
from elastickv.dynamodb_api.http.signers import SKEW_SECONDS, Signer, Signers
from elastickv.dynamodb_api.model.errors import (
    IncompleteSignatureException,
    InvalidSignatureException,
    MissingAuthenticationTokenException,
    UnrecognizedClientException,
)
from elastickv.dynamodb_api.model.request import Request
from elastickv.dynamodb_api.model.signature import ALGORITHM, TERMINATOR, signing_key
from elastickv.metadata.access_keys import AccessKey

MAX_PRESIGNED_SECONDS: Final = 7 * 24 * 3600
SERVICES: Final = frozenset({"dynamodb"})
REFUSED: Final = b"refused"
"""The `Request.signer` of a request whose signature a node has refused."""

_DATE: Final = re.compile(r"\d{8}T\d{6}Z")


class CredentialsError(Exception):
    """The credentials file cannot be used. The message has one line."""


@dataclass(frozen=True, slots=True)
class Credentials:
    secret: str = field(repr=False)
    session_token: str = field(default="", repr=False)
    access_key: AccessKey | None = None
    """The key with its permissions, if it is stored in the cluster. None if the client may do everything."""

    def mark(self, key_id: str) -> bytes:
        """Return a digest by which another node sees whether it has the same credentials."""
        return sha256(repr((key_id, self.secret, self.session_token)).encode()).hexdigest()[:32].encode()


def read_credentials(path: Path) -> dict[str, Credentials]:
    try:
        return {key_id: Credentials(*secrets) for key_id, secrets in secret_files.access_keys(path).items()}
    except ValueError as error:
        raise CredentialsError(f'invalid value "{path}" for --dynamoCredentialsFile: {error}') from None


@dataclass(frozen=True, slots=True)
class _Authorization:
    """The signature of a request, and its parameters."""

    algorithm: str
    credential: str
    signed_headers: str
    signature: str
    date: str
    token: str
    expires: int
    """How many seconds after `date` a presigned request is valid; 0 for other requests."""


class Verifier:
    def __init__(self, credentials: Mapping[str, Credentials], clock: Clock) -> None:
        self._credentials = credentials
        self._marks = {key_id: known.mark(key_id) for key_id, known in credentials.items()}
        self._by_mark = {mark: credentials[key_id] for key_id, mark in self._marks.items()}
        self._clock = clock
        self.signers = Signers()

    def verify(self, request: Request) -> AccessKey | None:
        """Return the key of the client, or None if the client may do everything. Raise the exception of AWS if the
        signature is missing or invalid. It is not checked again if a node has done so with the same credentials."""
        if request.signer not in self._by_mark:
            request.signer = REFUSED  # if the check raises
            signer = self.signers.find(request, self._clock.wall_ms())
            request.signer = signer.mark if signer is not None else self._check(request)
        return self._by_mark[request.signer].access_key

    def _check(self, request: Request) -> bytes:
        """Check a request of any form, and return the mark of its credentials."""
        authorization = _parse_authorization(request)
        moment = _moment(authorization.date)
        self._check_time(authorization, moment)
        # A header may be listed several times. It is used once, so that a long header cannot fill the memory.
        signed = dict.fromkeys(authorization.signed_headers.split(";"))
        if "host" not in signed:
            raise _unsigned(b"host")
        for name in request.headers:
            if name.startswith(b"x-amz-") and name.decode("latin-1") not in signed:
                raise _unsigned(name)
        if authorization.algorithm != ALGORITHM:
            raise IncompleteSignatureException(
                f"Unsupported AWS 'algorithm': '{authorization.algorithm}' (only {ALGORITHM} for now). "
            )
        access_key, day, region, service = _scope(authorization)
        known = self._credentials.get(access_key)
        if known is None:
            raise UnrecognizedClientException()
        canonical = _canonical(request, signed, authorization)
        scope = f"{day}/{region}/{service}/{TERMINATOR}"
        digest = sha256(canonical.encode("utf-8", "surrogateescape")).hexdigest()
        to_sign = f"{ALGORITHM}\n{authorization.date}\n{scope}\n{digest}"
        key = signing_key(known.secret, day, region, service)
        expected = hmac.new(key, to_sign.encode(), sha256).hexdigest()
        if not hmac.compare_digest(expected.encode(), authorization.signature.encode("utf-8", "replace")):
            raise InvalidSignatureException(
                "The request signature we calculated does not match the signature you provided. Check your AWS Secret "
                "Access Key and signing method. Consult the service documentation for details.\n\n"
                f"The Canonical String for this request should have been\n'{canonical}'\n\n"
                f"The String-to-Sign should have been\n'{to_sign}'\n"
            )
        token = known.session_token.encode()
        if not hmac.compare_digest(token, authorization.token.encode()):
            raise UnrecognizedClientException("The security token included in the request is invalid")
        mark = self._marks[access_key]
        header = request.headers.get(b"authorization", b"")
        if header.startswith(b"AWS4-") and header.isascii() and token.isascii():
            midnight = int(moment.replace(hour=0, minute=0, second=0).timestamp())
            names = authorization.signed_headers.encode()
            self.signers.add(header, Signer(mark, key, token, scope.encode(), midnight, names))
        return mark

    def _check_time(self, authorization: _Authorization, moment: datetime) -> None:
        now = datetime.fromtimestamp(self._clock.wall_ms() / 1000, UTC)
        age = (now - moment).total_seconds()
        if age < -SKEW_SECONDS:
            raise InvalidSignatureException(
                f"Signature not yet current: {authorization.date} is still later than {_text(now, SKEW_SECONDS)} "
                f"({_text(now)} + 15 min.)"
            )
        if authorization.expires:
            if age > authorization.expires:
                raise InvalidSignatureException(
                    f"Signature expired: {authorization.date} is now earlier than {_text(now, -authorization.expires)} "
                    f"({_text(now)} - {authorization.expires} s.)"
                )
        elif age > SKEW_SECONDS:
            raise InvalidSignatureException(
                f"Signature expired: {authorization.date} is now earlier than {_text(now, -SKEW_SECONDS)} "
                f"({_text(now)} - 15 min.)"
            )


def _unsigned(header: bytes) -> InvalidSignatureException:
    """The error for a header that must be signed. Without a signed X-Amz-Target, for example, an attacker who has seen
    a GetItem could turn it into a DeleteItem."""
    name = header.decode("latin-1").title()
    return InvalidSignatureException(f"'{name}' must be a 'SignedHeader' in the AWS Authorization.")


def _parse_authorization(request: Request) -> _Authorization:
    header = request.headers.get(b"authorization", b"").decode("latin-1").strip()
    query = _query(request)
    if header and "X-Amz-Algorithm" in query:
        raise InvalidSignatureException(
            "Found both 'X-Amz-Algorithm' as a query-string param and 'Authorization' as HTTP header."
        )
    if header.startswith("AWS4-"):
        return _parse_header(request, header)
    if "X-Amz-Algorithm" in query:
        return _parse_query(query)
    raise MissingAuthenticationTokenException()


def _parse_header(request: Request, header: str) -> _Authorization:
    algorithm, _, rest = header.partition(" ")
    given: dict[str, str] = {}
    for pair in re.split(r"[,\s]+", rest.strip()):
        if not pair:
            continue
        name, equals, value = pair.partition("=")
        if not equals:
            raise IncompleteSignatureException(
                f"'{pair}' not a valid key=value pair (missing equal-sign) in Authorization header: '{header}'."
            )
        given[name] = value
    date = request.headers.get(b"x-amz-date") or request.headers.get(b"date") or b""
    missing = "".join(
        f"Authorization header requires '{name}' parameter. "
        for name in ("Credential", "Signature", "SignedHeaders")
        if not given.get(name)
    )
    if not date:
        missing += "Authorization header requires existence of either a 'X-Amz-Date' or a 'Date' header. "
    if missing:
        raise IncompleteSignatureException(f"{missing}Authorization={header}")
    token = request.headers.get(b"x-amz-security-token", b"").decode("latin-1")
    return _Authorization(
        algorithm, given["Credential"], given["SignedHeaders"], given["Signature"], date.decode("latin-1"), token, 0
    )


def _parse_query(query: dict[str, str]) -> _Authorization:
    needed = ("X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Signature", "X-Amz-SignedHeaders", "X-Amz-Date")
    missing = "".join(f"AWS query-string parameters must include '{name}'. " for name in needed if not query.get(name))
    if missing:
        raise IncompleteSignatureException(f"{missing}Re-examine the query-string parameters.")
    expires = query.get("X-Amz-Expires", "")
    if expires and not (expires.isdigit() and 0 < int(expires) <= MAX_PRESIGNED_SECONDS):
        raise IncompleteSignatureException("X-Amz-Expires must be a number of seconds, at most a week. ")
    return _Authorization(
        query["X-Amz-Algorithm"],
        query["X-Amz-Credential"],
        query["X-Amz-SignedHeaders"],
        query["X-Amz-Signature"],
        query["X-Amz-Date"],
        query.get("X-Amz-Security-Token", ""),
        int(expires or 0),
    )


def _moment(date: str) -> datetime:
    if _DATE.fullmatch(date):
        try:
            return datetime.strptime(date, "%Y%m%dT%H%M%SZ").replace(tzinfo=UTC)
        except ValueError:
            pass
    raise IncompleteSignatureException(
        f"Date must be in ISO-8601 'basic format'. Got '{date}'. See http://en.wikipedia.org/wiki/ISO_8601"
    )


def _text(moment: datetime, offset: float = 0.0) -> str:
    return datetime.fromtimestamp(moment.timestamp() + offset, UTC).strftime("%Y%m%dT%H%M%SZ")


def _scope(authorization: _Authorization) -> tuple[str, str, str, str]:
    parts = authorization.credential.rstrip("/").split("/")
    if len(parts) != 5:
        raise IncompleteSignatureException(
            "Credential must have exactly 5 slash-delimited elements, e.g. keyid/date/region/service/term, "
            f"got '{authorization.credential}'"
        )
    access_key, day, region, service, terminator = parts
    wrong = ""
    if service not in SERVICES:
        wrong += "Credential should be scoped to correct service: 'dynamodb'. "
    if terminator != TERMINATOR:
        wrong += f"Credential should be scoped with a valid terminator: '{TERMINATOR}', not '{terminator}'. "
    if day != authorization.date[:8]:
        wrong += (
            "Date in Credential scope does not match YYYYMMDD from ISO-8601 version of date from HTTP: "
            f"'{day}' != '{authorization.date[:8]}', from '{authorization.date}'."
        )
    if wrong:
        raise InvalidSignatureException(wrong.strip())
    return access_key, day, region, service


def _canonical(request: Request, signed: Iterable[str], authorization: _Authorization) -> str:
    """Create the canonical request. Bytes that are not UTF-8 become surrogate escapes."""
    path, _, _ = request.url.partition(b"?")
    pairs = [
        (quote(name, safe="-_.~"), quote(value, safe="-_.~"))
        for name, value in _query(request).items()
        if name != "X-Amz-Signature"
    ]
    values: dict[str, list[str]] = {}
    for name, value in request.header_list:
        text = " ".join(value.decode("utf-8", "surrogateescape").split())
        values.setdefault(name.decode("latin-1").lower(), []).append(text)
    headers = "".join(f"{name}:{','.join(values.get(name, ['']))}\n" for name in signed)
    return "\n".join(
        (
            request.method.decode("latin-1"),
            quote(path, safe="/-_.~") or "/",  # the path is quoted twice, as for all services except S3
            "&".join(f"{name}={value}" for name, value in sorted(pairs)),
            headers,
            authorization.signed_headers,
            sha256(request.encoded_body).hexdigest(),
        )
    )


def _query(request: Request) -> dict[str, str]:
    _, mark, text = request.url.partition(b"?")
    return dict(parse_qsl(text.decode("latin-1"), keep_blank_values=True)) if mark else {}
