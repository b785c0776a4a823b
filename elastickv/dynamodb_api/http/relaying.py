"""Forwards DynamoDB requests over the relay (`elastickv.relay`), and executes them on the leader.

The body of a request is that of the client. Its head has these lines, and then the client's HTTP head:

    target, content encoding, URL, address of the client, `Request.signer`

The body of an answer is JSON, from which the follower makes the HTTP response. Its head is empty after a success, and
otherwise has the status and the name of the exception.
"""

from __future__ import annotations

from typing import Protocol

import orjson

from elastickv.dynamodb_api.http.dispatch import Exchange, Router, set_error, set_error_response, to_api_error
from elastickv.dynamodb_api.http.http1 import ok_response
from elastickv.dynamodb_api.model.errors import ValidationException
from elastickv.dynamodb_api.model.request import Request
from elastickv.errors import KvError
from elastickv.kv.view import View
from elastickv.relay import client as relay
from elastickv.relay.frames import DYNAMODB
from elastickv.relay.server import Follower, Incoming


class Client(Protocol):
    """The connection of a client."""

    def execute_here(self, exchange: Exchange) -> None:
        """This node has become the leader."""

    def forwarded(self, exchange: Exchange) -> None:
        """The response is set."""


class Relayed:
    """A request of this node's client. Implements `relay.client.Caller`."""

    def __init__(self, relay_client: relay.RelayClient, client: Client, exchange: Exchange) -> None:
        assert exchange.route is not None
        self._relay = relay_client
        self._client = client
        self._exchange = exchange
        self._request = relay.Request(self)
        self._request.write = exchange.route.write

    def submit(self) -> None:
        http = self._exchange.request
        head = b"\n".join((http.target, http.encoding, http.url, http.client.encode(), http.signer, http.head))
        self._relay.submit(self._request, DYNAMODB, head, http.encoded_body)

    def answered(self, head: bytes, parts: list[bytes]) -> None:
        exchange = self._exchange
        body = parts[0] if len(parts) == 1 else b"".join(parts)
        if head:
            status, _, code = head.partition(b" ")
            set_error_response(exchange, int(status), code.decode(), body)
        else:
            exchange.response = ok_response(body, exchange.request, exchange.content_type)
        self._client.forwarded(exchange)

    def again(self) -> None:
        if self._relay.is_leader:
            self._client.execute_here(self._exchange)
        else:
            self.submit()

    def failed(self, error: KvError) -> None:
        set_error(self._exchange, error)
        self._client.forwarded(self._exchange)


class RelayService:
    """Implements `relay.server.Service`."""

    def __init__(self, router: Router, view: View) -> None:
        self._router = router
        self._view = view

    def execute(self, incoming: Incoming) -> None:
        lines = incoming.head.split(b"\n", 5)
        request = Request(lines[5])
        request.method = b"POST"
        request.target, request.encoding, request.url, request.signer = lines[0], lines[1], lines[2], lines[4]
        request.client = lines[3].decode()
        request.encoded_body = incoming.body
        exchange = Exchange(request)
        head = b""
        try:
            body = self._router.execute(exchange, self._router.parse(exchange), self._view)
        except Exception as error:
            cause = ValidationException("The request is too large") if isinstance(error, OverflowError) else error
            refused = to_api_error(cause, exchange.route)
            exchange.outcome = refused.code
            head, body = b"%d %b" % (refused.status, refused.code.encode()), orjson.dumps(refused.body())
        exchange.count()
        incoming.answer(head, [body])

    def signal(self, head: bytes) -> None:
        """Followers send none, because requests are executed at once."""

    def closed(self, follower: Follower) -> None:
        """Nothing is kept of a stream."""
