"""A fast path for checking signatures (see `signing`).

An SDK sends the same header Authorization all day, except for the signature at its end. Once a request has passed all
checks, a `Signer` keeps what follows from the constant part: the credentials, the signing key and the names of the
signed headers. Everything else is checked for each request, and each signature is computed.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from hashlib import sha256
from hmac import compare_digest
from operator import itemgetter
from typing import Any, Final

from elastickv.dynamodb_api.model.request import Request
from elastickv.dynamodb_api.model.signature import ALGORITHM

SKEW_SECONDS: Final = 15 * 60
MAX_SIGNERS: Final = 4096
"""The size of the cache of signers, which is enough for the largest number of access keys, each with several SDKs."""
_LONGEST_HEADER: Final = 1024
_SIGNATURE_BYTES: Final = 64
_TIME: Final = re.compile(rb"T([01]\d|2[0-3])([0-5]\d)([0-5]\d)Z").fullmatch


def _escaped(text: bytes) -> bytes:
    return text.replace(b"%", b"%%")


class Signer:
    """The clients that sign the same headers with one access key, for one day and region."""

    def __init__(self, mark: bytes, key: bytes, token: bytes, scope: bytes, midnight: int, signed: bytes) -> None:
        """`key` is the signing key, `midnight` the Unix time when the day of the scope begins, and `signed` the value
        of SignedHeaders."""
        names = list(dict.fromkeys(signed.split(b";")))
        self.mark = mark
        """`Credentials.mark` of the access key."""
        self._token = token
        self._day = scope[:8]
        self._midnight_ms = midnight * 1000
        self._date = self._day + b"T000000Z"
        """X-Amz-Date of the latest request."""
        self._date_ms = self._midnight_ms
        self._names = set(names)
        self._present: list[bytes] = []
        """The names of all headers of a recent request in which every x-amz- header was signed."""
        self._values: Callable[[dict[bytes, bytes]], Any] = itemgetter(*names)
        lines = b"".join([_escaped(name) + b":%b\n" for name in names])
        self._canonical = b"POST\n/\n\n%b\n%b\n" % (lines, _escaped(signed))
        self._to_sign = b"%b\n%%b\n%b\n%%b" % (ALGORITHM.encode(), _escaped(scope))
        # The two hashes of HMAC (RFC 2104) after the key. To copy them takes half as long as the module hmac does.
        self._inner = sha256(bytes([byte ^ 0x36 for byte in key.ljust(64, b"\0")]))
        self._outer = sha256(bytes([byte ^ 0x5C for byte in key.ljust(64, b"\0")]))

    def has_signed(self, request: Request, signature: bytes, now_ms: int) -> bool:
        """Whether the request passes all checks. If not, it may still be valid in an unusual form."""
        headers = request.headers
        if request.method != b"POST" or request.url != b"/" or request.repeats_a_header:
            return False
        date = headers.get(b"x-amz-date", b"")
        if (date != self._date and not self._use_date(date)) or abs(now_ms - self._date_ms) >= SKEW_SECONDS * 1000:
            return False
        names = list(headers)
        if names != self._present:
            if any(name not in self._names and name.startswith(b"x-amz-") for name in names):
                return False
            if sum(map(len, names)) <= _LONGEST_HEADER:
                self._present = names
        try:
            canonical: bytes = self._canonical % self._values(headers)
        except KeyError:
            return False
        if canonical.find(b"  ") >= 0 or canonical.find(b"\t") >= 0 or not canonical.isascii():
            return False  # white space may have to be shortened; the parser refuses other control characters
        digest = sha256(canonical + sha256(request.encoded_body).hexdigest().encode()).hexdigest()
        inner, outer = self._inner.copy(), self._outer.copy()
        inner.update(self._to_sign % (date, digest.encode()))
        outer.update(inner.digest())
        if not compare_digest(outer.hexdigest().encode(), signature):
            return False
        token = headers.get(b"x-amz-security-token")
        return not self._token if token is None else compare_digest(self._token, token)

    def _use_date(self, date: bytes) -> bool:
        """Parse and cache X-Amz-Date. Returns False if the date is invalid, or not on the day of the
        credential scope."""
        found = _TIME(date, 8)
        if found is None or not date.startswith(self._day):
            return False
        self._date = date
        self._date_ms = self._midnight_ms + (int(found[1]) * 3600 + int(found[2]) * 60 + int(found[3])) * 1000
        return True


class Signers:
    """The signers of recent valid requests. Their `Verifier` is replaced when access keys change."""

    def __init__(self) -> None:
        self.known: dict[bytes, Signer] = {}
        """The signers by their header Authorization without the signature, oldest first."""

    def find(self, request: Request, now_ms: int) -> Signer | None:
        """Return the signer of a valid request, or None if the general code must decide."""
        header = request.headers.get(b"authorization", b"")
        if len(header) <= _SIGNATURE_BYTES:
            return None
        signer = self.known.get(header[:-_SIGNATURE_BYTES])
        return signer if signer is not None and signer.has_signed(request, header[-_SIGNATURE_BYTES:], now_ms) else None

    def add(self, header: bytes, signer: Signer) -> None:
        """Keep the signer of a request that has passed all checks. `header` is its Authorization."""
        constant = header[:-_SIGNATURE_BYTES]
        if len(header) <= _LONGEST_HEADER and constant.endswith((b" Signature=", b",Signature=")):
            self.known[constant] = signer
            if len(self.known) > MAX_SIGNERS:
                del self.known[next(iter(self.known))]
