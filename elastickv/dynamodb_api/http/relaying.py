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
from elastickv.dynamodb_api.http.long_requests import LongRequests
from elastickv.dynamodb_api.http.signing import REFUSED
from elastickv.dynamodb_api.model.errors import UnrecognizedClientException, ValidationException
from elastickv.dynamodb_api.model.request import Request
from elastickv.errors import Fault, KvError
from elastickv.relay import client as relay
from elastickv.relay.frames import DYNAMODB
from elastickv.relay.server import Follower, IncomingRequest


class Client(Protocol):
    """The connection of a client."""

    def has_left(self) -> bool:
        """Whether the client has left during an outage of this node (`kv.clients.outages`)."""

    def refuses_outlived(self, exchange: Exchange) -> bool:
        """If the request is a write and the client `has_left`, set an error as its response, and return True."""

    def execute_here(self, exchange: Exchange) -> None:
        """Execute the request on this node, which has become the leader."""

    def forwarded(self, exchange: Exchange) -> None:
        """Called when the response of a forwarded request is set."""


class RelayedRequest:
    """A request of this node's client. Implements `relay.client.Caller`."""

    def __init__(self, relay_client: relay.RelayClient, client: Client, exchange: Exchange) -> None:
        assert exchange.route is not None
        self._relay = relay_client
        self._client = client
        self._exchange = exchange
        request = relay.Request(self)
        request.write = exchange.route.write
        self._request: relay.Request | None = request
        """The relay's request; None once it has ended. That breaks a reference cycle, which would keep the bodies in
        memory until the garbage collector runs."""

    def submit(self) -> None:
        assert self._request is not None
        http = self._exchange.request
        head = b"\n".join((http.target, http.encoding, http.url, http.client.encode(), http.signer, http.head))
        self._relay.submit(self._request, DYNAMODB, head, http.encoded_body)

    def has_left(self) -> bool:
        return self._client.has_left()

    def answered(self, head: bytes, parts: list[bytes]) -> None:
        exchange, self._request = self._exchange, None
        body = parts[0] if len(parts) == 1 else b"".join(parts)
        if head:
            status, _, code = head.partition(b" ")
            set_error_response(exchange, int(status), code.decode(), body)
        else:
            exchange.response = ok_response(body, exchange.request, exchange.content_type)
        self._client.forwarded(exchange)

    def again(self) -> None:
        if self._relay.is_leader:
            self._request = None
            self._client.execute_here(self._exchange)
        elif self._client.refuses_outlived(self._exchange):
            self._request = None
            self._client.forwarded(self._exchange)
        else:
            self.submit()

    def failed(self, error: KvError) -> None:
        self._request = None
        set_error(self._exchange, error)
        self._client.forwarded(self._exchange)


class RelayService:
    """Implements `relay.server.Service`."""

    def __init__(self, router: Router, long_requests: LongRequests) -> None:
        self._router = router
        self._long_requests = long_requests

    def execute(self, incoming: IncomingRequest) -> None:
        lines = incoming.head.split(b"\n", 5)
        request = Request(lines[5])
        request.method = b"POST"
        request.target, request.encoding, request.url, request.signer = lines[0], lines[1], lines[2], lines[4]
        request.client = lines[3].decode()
        request.encoded_body = incoming.body
        exchange = Exchange(request)
        result: bytes | Exception | None
        try:
            if self._router.verify is None and (request.signer == REFUSED or request.signer in self._router.revoked):
                raise UnrecognizedClientException()  # only the follower has keys, and so it admits outsiders
            result = self._long_requests.execute(exchange, self._router.parse(exchange))
        except Exception as error:
            result = error
        if result is None:
            self._long_requests.postpone(exchange, _Long(incoming, exchange))
        else:
            _answer(incoming, exchange, result)

    def signal(self, head: bytes) -> None:
        """Do nothing, because followers send no signals for DynamoDB."""

    def closed(self, follower: Follower) -> None:
        self._long_requests.drop_abandoned()


def _answer(incoming: IncomingRequest, exchange: Exchange, result: bytes | Exception) -> None:
    if isinstance(result, bytes):
        head, body = b"", result
    else:
        cause = ValidationException("The request is too large") if isinstance(result, OverflowError) else result
        refused = to_api_error(cause, exchange.route)
        exchange.outcome = refused.code
        head, body = b"%d %b" % (refused.status, refused.code.encode()), orjson.dumps(refused.body())
    exchange.count()
    incoming.answer(head, [body])


class _Long:
    """Answers a relayed request that is executed as a job. Implements `long_requests.Caller`."""

    def __init__(self, incoming: IncomingRequest, exchange: Exchange) -> None:
        self._incoming = incoming
        self._exchange = exchange

    def is_waiting(self) -> bool:
        return not self._incoming.follower.link.closed

    def has_left(self) -> bool:
        return False  # the follower has decided that

    def wrap(self, encoded: bytes) -> bytes:
        return encoded

    def executed(self, result: bytes | Exception) -> None:
        _answer(self._incoming, self._exchange, result)

    def not_executed(self) -> None:
        self._incoming.refuse(KvError(Fault.NOT_LEADER))
