"""HTTP requests. `http.http1.RequestReader` parses them."""

from __future__ import annotations


class Request:
    __slots__ = (
        "_head",
        "_header_list",
        "_headers",
        "client",
        "content_type",
        "cross_origin",
        "encoded_body",
        "encoding",
        "keep_alive",
        "method",
        "problem",
        "signer",
        "target",
        "url",
    )

    def __init__(self, head: bytes = b"") -> None:
        """`head` is the HTTP head of a forwarded request, which is parsed only if a header is needed. Without `head`,
        call `set_headers`."""
        self._head = head
        self._header_list: list[tuple[bytes, bytes]] | None = None
        self._headers: dict[bytes, bytes] | None = None
        self.client = ""
        """The address from which the request came."""
        self.method = b""
        self.url = b""
        self.target = b""
        """The value of X-Amz-Target."""
        self.content_type = b""
        self.encoding = b""
        """The value of Content-Encoding."""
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
        """The headers by lower-case name. If a header is repeated, its last value counts."""
        if self._headers is None:
            self._headers = {name.lower(): value for name, value in self.header_list}
        return self._headers

    @property
    def repeats_a_header(self) -> bool:
        return len(self.headers) != len(self.header_list)

    @property
    def region(self) -> str:
        """The region in the credential scope of the signature; us-east-1 without one."""
        scope = self.headers.get(b"authorization", b"").partition(b"Credential=")[2].partition(b",")[0]
        if not scope and b"X-Amz-Credential=" in self.url:
            scope = self.url.partition(b"X-Amz-Credential=")[2].partition(b"&")[0].replace(b"%2F", b"/")
        parts = scope.split(b"/")
        return parts[2].decode("latin-1") if len(parts) >= 5 and parts[2] else "us-east-1"
