"""HTTP requests, and a fast path for parsing them.

SDKs send about a dozen well-known headers. A regular expression recognises such requests and extracts the headers that
the server always needs. This takes half as long as the parser. The other headers are parsed only when they are needed,
for a signature or for forwarding. All other requests go to the parser (`http.http1.RequestReader`).
"""

from __future__ import annotations

import re
from typing import Final

FORWARDED: Final = b"x-elastickv-forwarded"
"""A header of requests that another node has forwarded."""
CLIENT: Final = b"x-elastickv-client"
"""The address of the client, in those forwarded requests for which the leader needs it."""
MAX_HEADERS: Final = 200
_SHORTEST_LINE: Final = len(b"Host: a\r\n")
_SAFE_HEAD_BYTES: Final = MAX_HEADERS * _SHORTEST_LINE
"""Up to this size, a request cannot have more than MAX_HEADERS headers."""


class Request:
    """An HTTP request."""

    __slots__ = (
        "_head",
        "_header_list",
        "_headers",
        "client",
        "content_type",
        "cross_origin",
        "encoded_body",
        "encoding",
        "forwarded",
        "keep_alive",
        "method",
        "problem",
        "signer",
        "target",
        "url",
    )

    def __init__(self, head: bytes = b"") -> None:
        """`head` is the request line and the headers. Without it, call `set_headers`."""
        self._head = head
        self._header_list: list[tuple[bytes, bytes]] | None = None
        self._headers: dict[bytes, bytes] | None = None
        self.client = ""
        """The address from which it came."""
        self.method = b""
        self.url = b""
        self.target = b""
        """X-Amz-Target."""
        self.content_type = b""
        self.encoding = b""
        """The value of Content-Encoding."""
        self.forwarded = False
        """Another node has forwarded the request."""
        self.signer = b""
        """`Credentials.mark` of the client, once a node has checked the signature."""
        self.cross_origin = False
        """A browser has sent the request for a page of another origin."""
        self.encoded_body = b""
        """The received body, which may be compressed. Signatures are made from this."""
        self.keep_alive = True
        self.problem = 0
        """If the request cannot be executed, the HTTP status: 400, 413 or 431, or 503 when the memory budget is
        exhausted. The connection is closed after the response."""

    def set_headers(self, header_list: list[tuple[bytes, bytes]]) -> None:
        self._header_list = header_list
        self._headers = None
        headers = self.headers
        self.target = headers.get(b"x-amz-target", b"")
        self.content_type = headers.get(b"content-type", b"")
        self.encoding = headers.get(b"content-encoding", b"")
        self.forwarded = FORWARDED in headers
        self.cross_origin = b"origin" in headers

    @property
    def head(self) -> bytes:
        """The request line and the headers."""
        if self._head:
            return self._head
        lines = b"".join([b"%b: %b\r\n" % pair for pair in self.header_list])
        return b"%b %b HTTP/1.1\r\n%b\r\n" % (self.method, self.url, lines)

    @property
    def header_list(self) -> list[tuple[bytes, bytes]]:
        """All headers, unchanged."""
        if self._header_list is None:
            pairs = [line.partition(b": ") for line in self._head.split(b"\r\n")[1:-2]]
            self._header_list = [(name, value.rstrip(b" ")) for name, _, value in pairs]
        return self._header_list

    @property
    def headers(self) -> dict[bytes, bytes]:
        """Names are in lower case. Of repeated headers, this has the last one."""
        if self._headers is None:
            self._headers = {name.lower(): value for name, value in self.header_list}
        return self._headers

    @property
    def region(self) -> str:
        """The region in the credential scope of the signature; us-east-1 without one."""
        scope = self.headers.get(b"authorization", b"").partition(b"Credential=")[2].partition(b",")[0]
        if not scope and b"X-Amz-Credential=" in self.url:
            scope = self.url.partition(b"X-Amz-Credential=")[2].partition(b"&")[0].replace(b"%2F", b"/")
        parts = scope.split(b"/")
        return parts[2].decode("latin-1") if len(parts) >= 5 and parts[2] else "us-east-1"


def _any_case(names: bytes) -> bytes:
    """A pattern for header names that also matches them in lower case."""
    return re.sub(rb"\b[A-Z]", lambda found: b"[%b%b]" % (found[0], found[0].lower()), names)


_INERT: Final = (
    b"Host|Accept|Accept-Encoding|User-Agent|Authorization|"
    b"X-Amz-Date|X-Amz-Security-Token|X-Amz-Content-Sha256|X-Amz-User-Agent|X-Amzn-Trace-Id|"
    b"Amz-Sdk-Invocation-Id|Amz-Sdk-Request"
)
"""Headers that do not influence how the request is parsed."""
_LINES: Final = (
    # Requests that repeat one of the first three headers are left to the parser.
    rb"%b: (?(1)(?!)|([0-9]{1,7}))" % _any_case(b"Content-Length"),
    rb"%b: (?(2)(?!)|([A-Za-z0-9_.]+))" % _any_case(b"X-Amz-Target"),
    rb"%b: (?(3)(?!)|(application/(?:x-amz-json-1\.[01]|json)))" % _any_case(b"Content-Type"),
    rb"(?:%b): [\x21-\x7e][\x20-\x7e]*+" % _any_case(_INERT),
    rb"%b: keep-alive" % _any_case(b"Connection"),
    rb"(%b: 1)" % FORWARDED,
)
_match_plain: Final = re.compile(rb"POST / HTTP/1\.1\r\n(?:(?:%b)\r\n)*+\r\n" % b"|".join(_LINES)).match


def plain_request(data: bytes) -> Request | None:
    """Parse the data if it is exactly one complete request with well-known headers; otherwise return None."""
    found = _match_plain(data)
    if found is None:
        return None
    length, target, content_type, forwarded = found.groups()
    if length is None or target is None or content_type is None:
        return None
    end = found.end()
    if len(data) - end != int(length):
        return None
    if end > _SAFE_HEAD_BYTES and data.count(b"\n", 0, end) - 2 > MAX_HEADERS:
        return None
    request = Request(data[:end])
    request.method = b"POST"
    request.url = b"/"
    request.target = target
    request.content_type = content_type
    request.forwarded = forwarded is not None
    request.encoded_body = data[end:]
    return request
