"""Parses HTTP/1.1 requests and creates responses, without I/O. The parser is llhttp (httptools).

Clients see the same behaviour as with AWS: `GET /` is the health check, OPTIONS is for CORS, any other request that is
not a POST of JSON receives `<UnknownOperationException/>` with status 404, and a body over 16 MB receives status 413.
Responses have a request ID and the CRC32 of their body, which SDKs check.
"""

from __future__ import annotations

import re
import secrets
import zlib
from itertools import count
from typing import Any, Final

import httptools

from elastickv.dynamodb_api.model import pacing
from elastickv.dynamodb_api.model.request import Request
from elastickv.process.buffers import Builder
from elastickv.thresholds import THRESHOLDS

MAX_BODY_BYTES: Final = 16 << 20
MAX_HEAD_BYTES: Final = 64 << 10
"""The limit for the request line and the headers."""
MAX_HEADERS: Final = 200
MAX_TOKENS: Final = 600_000
"""The limit for strings, brackets and commas in the JSON of one request. Any item of 400 KB has fewer. Each of them may
need a hundred bytes of memory and a microsecond, so that other clients would wait for seconds while the server parses
16 MB of them."""

JSON_1_0: Final = b"application/x-amz-json-1.0"
JSON: Final = b"application/json"
JSON_TYPES: Final = frozenset({JSON_1_0, b"application/x-amz-json-1.1", JSON})
HEALTHY: Final = b"healthy: dynamodb.%b.amazonaws.com "
"""The body of the health check. The response of AWS has the space at the end, too."""
NOT_AN_OPERATION: Final = b"<UnknownOperationException/>\n"
CONTINUE: Final = b"HTTP/1.1 100 Continue\r\n\r\n"

_REASONS: Final = {
    200: b"OK",
    400: b"Bad Request",
    404: b"Not Found",
    413: b"Request Entity Too Large",
    431: b"Request Header Fields Too Large",
    500: b"Internal Server Error",
    503: b"Service Unavailable",
}


class RequestReader:
    """Parses the requests of one connection."""

    def __init__(self) -> None:
        self._requests: list[Request] = []
        self.wants_continue = False
        """The client waits for "100 Continue" before it sends the body. The caller must send CONTINUE and reset
        this."""
        self.failed = False
        """The data is not HTTP or exceeds a limit. The last request has its `problem` set, and further data is
        ignored."""
        self.buffered_bytes = 0
        """The size of the incomplete request; 0 when there is none."""
        self.unparsed = b""
        """Data after the requests that `feed` has returned. Call `feed(b"")` to parse it."""
        self._parser: Any = httptools.HttpRequestParser(self)
        self._request = Request()
        self._header_list: list[tuple[bytes, bytes]] = []
        self._body: bytes | bytearray | Builder = b""
        self._body_bytes = 0
        self._announced_bytes = 0
        self._in_headers = True

    def feed(self, data: bytes) -> list[Request]:
        """Parse received data and return the completed requests. If there are many, the rest of the data is kept in
        `unparsed`."""
        if self.failed:
            return []
        self.buffered_bytes += len(data)
        if self.unparsed:
            data = self.unparsed + data
        position = 0
        try:
            while position < len(data) and not self._requests:
                self._parser.feed_data(data[position : position + THRESHOLDS.http_piece_bytes])
                position += THRESHOLDS.http_piece_bytes
        except httptools.HttpParserUpgrade:
            # The client wants to change to another protocol, which is not supported.
            self._fail(400)
        except httptools.HttpParserError:
            self._fail(self._request.problem or 400)
        if self._in_headers and self.buffered_bytes > MAX_HEAD_BYTES and not self.failed:
            self._fail(431)
        self.unparsed = b"" if self.failed else data[position:]
        requests, self._requests = self._requests, []
        return requests

    def refuse_incomplete(self) -> Request:
        """Ignore all further data and return the incomplete request, for an error response."""
        self._fail(503)
        return self._requests.pop()

    def close(self) -> None:
        """Free the memory now. The parser refers to this object, so the garbage collector would do it much later."""
        self._parser = None

    def _fail(self, status: int) -> None:
        self.failed = True
        self._request.problem = status
        self._request.keep_alive = False
        self._requests.append(self._request)
        self._body = b""
        self.buffered_bytes = 0
        self.unparsed = b""

    # callbacks of the parser

    def on_message_begin(self) -> None:
        self.buffered_bytes = self.buffered_bytes or 1  # the size is unknown when another request came before it
        self._header_list = []

    def on_url(self, url: bytes) -> None:
        self._request.url += url

    def on_header(self, name: bytes, value: bytes) -> None:
        if self._in_headers:  # otherwise it is a trailer
            # The parser removes only the spaces before the value.
            self._header_list.append((name, value.rstrip(b" \t")))

    def on_headers_complete(self) -> None:
        self._in_headers = False
        request = self._request
        request.method = self._parser.get_method()
        request.keep_alive = self._parser.should_keep_alive()
        request.set_headers(self._header_list)
        headers = request.headers
        if len(self._header_list) > MAX_HEADERS:
            self._refuse(431)
        length = headers.get(b"content-length")
        self._body_bytes = 0
        self._announced_bytes = int(length) if length is not None and len(length) < 20 else 0
        if self._announced_bytes > MAX_BODY_BYTES:
            self._refuse(413)
        if b"expect" in headers and headers[b"expect"].lower() == b"100-continue":
            self.wants_continue = True

    def on_body(self, data: bytes) -> None:
        body = self._body
        if not self._body_bytes:
            self._body = data
        elif isinstance(body, Builder):
            body.add(data)
        elif len(body) > THRESHOLDS.copied_bytes:  # only now, so that a header alone reserves no memory
            self._body = builder = Builder(self._announced_bytes)
            builder.add(bytes(body) + data)
        elif isinstance(body, bytearray):
            body += data
        else:
            self._body = bytearray().join((body, data))
        self._body_bytes += len(data)
        if self._body_bytes > MAX_BODY_BYTES:
            self._refuse(413)

    def on_message_complete(self) -> None:
        request = self._request
        self._request = Request()  # an idle connection must not keep the body in memory
        body = self._body
        request.encoded_body = body.finish() if isinstance(body, Builder) else bytes(body)
        self._body = b""
        self.buffered_bytes = 0
        self.wants_continue = False
        self._requests.append(request)
        self._in_headers = True

    def _refuse(self, status: int) -> None:
        self._request.problem = status
        raise ValueError(status)  # the parser stops and raises an HttpParserCallbackError


def decompress(body: bytes, encoding: bytes) -> bytes:
    """Decompress a body whose Content-Encoding is gzip or deflate. Raises ValueError when this fails, and OverflowError
    when the result is too large."""
    if encoding.lower() not in (b"gzip", b"x-gzip", b"deflate"):
        raise ValueError("unknown encoding")
    decoder = zlib.decompressobj(wbits=zlib.MAX_WBITS | 32)  # detects gzip and zlib
    try:
        body = decoder.decompress(body, MAX_BODY_BYTES + 1)
    except zlib.error as error:
        raise ValueError(error) from None
    if len(body) > MAX_BODY_BYTES:
        raise OverflowError
    if not decoder.eof:
        raise ValueError("the compressed data is incomplete")
    return body


_TOKENS_AT_ONCE: Final = 200
# The first pattern for strings is several times as fast, and suffices unless they contain quotes.
_TOKEN: Final = rb"""[^"\[{,]*+ (?> [\[{,] | "[^"]*+(?<!\\)" | "[^"\\]*+(?:\\.[^"\\]*+)*+" )"""
_one_token: Final = re.compile(_TOKEN, re.VERBOSE | re.DOTALL).match
_some_tokens: Final = re.compile(rb"(?:%b){%d}+" % (_TOKEN, _TOKENS_AT_ONCE), re.VERBOSE | re.DOTALL).match


def has_too_many_values(body: bytes) -> bool:
    """Whether the JSON has more than MAX_TOKENS strings, brackets and commas. Does not parse it."""
    position = 0
    for left in range(MAX_TOKENS, 0, -_TOKENS_AT_ONCE):
        found = _some_tokens(body, position) if len(body) - position > left else None
        if found is None:
            return False
        position = found.end()
        pacing.pause()
    return _one_token(body, position) is not None


_numbers = count()
_PREFIX: Final = secrets.token_hex(20).upper().encode()


def request_id() -> bytes:
    """Create an ID of 52 letters and digits, like those of AWS, from a random prefix of this process and a counter."""
    return b"%b%012X" % (_PREFIX, next(_numbers))


def http_response(
    status: int,
    body: bytes,
    *,
    content_type: bytes = JSON_1_0,
    keep_alive: bool = True,
    checksum: bool = True,
    headers: bytes = b"",
) -> bytes:
    """Create an HTTP response. `headers` are further header lines, each with its CRLF."""
    return b"HTTP/1.1 %d %b\r\nServer: Server\r\n%b%b%bContent-Length: %d\r\n%bx-amzn-RequestId: %b\r\n\r\n%b" % (
        status,
        _REASONS[status],
        b"Content-Type: %b\r\n" % content_type if content_type else b"",
        headers,
        b"Connection: keep-alive\r\n" if keep_alive else b"Connection: close\r\n",
        len(body),
        b"x-amz-crc32: %d\r\n" % zlib.crc32(body) if checksum else b"",
        request_id(),
        body,
    )


_OK_HEAD: Final = b"HTTP/1.1 200 OK\r\nServer: Server\r\nContent-Type: %b\r\nConnection: %b\r\nContent-Length: "
_CRC32: Final = b"%d\r\nx-amz-crc32: %d\r\nx-amzn-RequestId: " + _PREFIX
_OK: Final = {
    (content_type, keep_alive): _OK_HEAD % (content_type, b"keep-alive" if keep_alive else b"close")
    for content_type in JSON_TYPES
    for keep_alive in (True, False)
}
"""The beginning of successful responses, by Content-Type and whether the connection stays open."""
_OK_RESPONSE: Final = b"%b%d\r\nx-amz-crc32: %d\r\nx-amzn-RequestId: %b%012X\r\n\r\n%b"
EMPTY_JSON: Final = b"{}"
_OK_EMPTY: Final = {key: head + _CRC32 % (len(EMPTY_JSON), zlib.crc32(EMPTY_JSON)) for key, head in _OK.items()}


def ok_response(body: bytes, request: Request, content_type: bytes) -> bytes:
    """Create the response to a successful request. Faster than `http_response`, with the same result."""
    if request.cross_origin:
        keep_alive = request.keep_alive
        return http_response(200, body, content_type=content_type, keep_alive=keep_alive, headers=cors_headers(request))
    if body == EMPTY_JSON:
        return b"%b%012X\r\n\r\n{}" % (_OK_EMPTY[content_type, request.keep_alive], next(_numbers))
    head = _OK[content_type, request.keep_alive]
    if len(body) <= THRESHOLDS.copied_bytes:
        return _OK_RESPONSE % (head, len(body), zlib.crc32(body), _PREFIX, next(_numbers), body)
    checksum = 0
    for start in range(0, len(body), THRESHOLDS.copied_bytes):
        checksum = zlib.crc32(memoryview(body)[start : start + THRESHOLDS.copied_bytes], checksum)
        pacing.pause()
    return pacing.join([_OK_RESPONSE % (head, len(body), checksum, _PREFIX, next(_numbers), b""), body])


_EXPOSED: Final = (
    b"Access-Control-Expose-Headers: x-amzn-RequestId,x-amzn-ErrorType,x-amzn-ErrorMessage,Date,smithy-protocol\r\n"
)


def cors_headers(request: Request) -> bytes:
    """The headers that browsers need in the response to a request with the header Origin."""
    return b"Access-Control-Allow-Origin: *\r\n" + _EXPOSED if request.cross_origin else b""


def preflight_response(request: Request) -> bytes:
    """The response to the OPTIONS request that a browser sends before a request to another origin."""
    lines = [b"Access-Control-Allow-Origin: *\r\n"]
    for requested, allowed in (
        (b"access-control-request-headers", b"Access-Control-Allow-Headers"),
        (b"access-control-request-method", b"Access-Control-Allow-Methods"),
    ):
        value = request.headers.get(requested)
        if value:
            lines.append(b"%b: %b\r\n" % (allowed, value))
    lines += [_EXPOSED, b"Access-Control-Max-Age: 172800\r\n"]
    keep_alive = request.keep_alive
    return http_response(200, b"", content_type=b"", checksum=False, keep_alive=keep_alive, headers=b"".join(lines))
