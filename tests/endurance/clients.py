"""Sends requests with real client libraries, synchronous and asyncio, and without their retries.

A request raises NotExecuted or OutcomeUnknown as docs/guarantees.md says, and Finding after any other error.
"""

from __future__ import annotations

import asyncio
import json
import ssl
from collections.abc import Sequence
from contextlib import AsyncExitStack
from random import Random
from typing import Any

import aiodynamo.client
import aiohttp
import botocore.exceptions
import grpc
import redis
import redis.asyncio
from aiodynamo.credentials import Key, StaticCredentials
from aiodynamo.http.aiohttp import AIOHTTP
from aiodynamo.http.types import Request, Response
from aiodynamo.models import StaticDelayRetry
from botocore import xform_name
from google.protobuf.message import Message
from yarl import URL

from elastickv.drill.clients import NotExecuted, OutcomeUnknown, certainly_had_no_effect
from tests.endurance.scene import Finding, Scene
from tests.kit.clients import dynamo_client
from tests.kit.clusters.local_cluster import Node

TIMEOUT_SECONDS = 60.0
Command = Sequence[bytes | str | int]


class Refused(Finding):
    """DynamoDB has refused a request for a reason that its sender may expect."""

    def __init__(self, code: str, text: str) -> None:
        super().__init__(text)
        self.code = code


class NoReply(OutcomeUnknown):
    """The whole request was sent, and the client has given up."""


def _lost_connection(error: BaseException) -> Exception:
    cause: BaseException | None = error
    while cause is not None and not isinstance(cause, ConnectionRefusedError):
        cause = cause.__cause__ or cause.__context__
    return NotExecuted(str(error)) if cause else OutcomeUnknown(repr(error))


def redis_failure(what: object, error: Exception) -> Exception:
    if not isinstance(error, redis.ResponseError):
        return _lost_connection(error)
    text = f"{getattr(error, 'status_code', None) or ''} {error}".strip()
    reply = text.rpartition("caused error: ")[2].lstrip("('\"")  # of a pipeline
    if "outcome unknown" in text:
        return OutcomeUnknown(text)
    if certainly_had_no_effect(text) or certainly_had_no_effect(reply):  # `Watch` judges whether a disk may be full
        return NotExecuted(text)
    return Finding(f"{what!r:.100} has the error {text}")


def _dynamodb_failure(operation: str, code: str, message: str) -> Exception:
    if "outcome unknown" in message:
        return OutcomeUnknown(message)
    is_unavailable = code in ("InternalServerError", "ServiceUnavailable", "ProvisionedThroughputExceededException")
    if is_unavailable and "internal error" not in message.lower():
        return NotExecuted(message)
    return Refused(code, f"{operation} has the error {code}: {message}")


def _grpc_failure(method: str, error: grpc.RpcError) -> Exception:
    code, is_from_node = error.code(), any(name == "elastickv-fault" for name, _ in error.trailing_metadata() or ())
    if code is grpc.StatusCode.DEADLINE_EXCEEDED and not is_from_node:
        return NoReply(error.details())
    if code is grpc.StatusCode.UNKNOWN or not is_from_node:
        return OutcomeUnknown(error.details())
    if code in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.RESOURCE_EXHAUSTED, grpc.StatusCode.DEADLINE_EXCEEDED):
        return NotExecuted(error.details())
    return Refused(code.name, f"{method} has the error {code.name}: {error.details()}")


class Client:
    """The connections of one kind of library to one node."""

    def __init__(self, scene: Scene, stack: AsyncExitStack, node: Node, is_async: bool, timeout: float) -> None:
        self.node, self.is_async = node, is_async
        self._authority, self._stack, self._timeout = scene.authority, stack, timeout
        self._redis: dict[int, Any] = {}
        self._dynamodb: Any = None
        self._channel: Any = None

    def __str__(self) -> str:
        return f"{'asyncio' if self.is_async else 'sync'}@{self.node.id}"

    # Redis

    def redis_options(self) -> dict[str, Any]:
        host, port = self.node.redis_address.split(":")
        tls = {"ssl_ca_certs": str(self._authority)} if self._authority else {}
        times = {"socket_timeout": self._timeout, "socket_connect_timeout": TIMEOUT_SECONDS}
        return {"host": host, "port": int(port), "protocol": 2, "retry": None, **times, **tls}

    def _redis_library(self, db: int) -> Any:
        if db not in self._redis:
            library = redis.asyncio.Redis if self.is_async else redis.Redis
            client = self._redis[db] = library(db=db, ssl=bool(self._authority), **self.redis_options())
            client.response_callbacks.clear()
            self._stack.push_async_callback(client.aclose) if self.is_async else self._stack.callback(client.close)
        return self._redis[db]

    async def call(self, function: Any, *arguments: Any, **options: Any) -> Any:
        """Call a function of the library."""
        if self.is_async:
            return await function(*arguments, **options)
        return await asyncio.to_thread(function, *arguments, **options)

    async def redis(self, *command: bytes | str | int, db: int = 0) -> Any:
        try:
            return await self.call(self._redis_library(db).execute_command, *command)
        except (redis.RedisError, OSError) as error:
            raise redis_failure(command, error) from None

    async def pipeline(self, commands: Sequence[Command], *, is_transaction: bool = False, db: int = 0) -> list[Any]:
        pipeline = self._redis_library(db).pipeline(transaction=is_transaction)
        for command in commands:
            pipeline.execute_command(*command)
        try:
            return await self.call(pipeline.execute)
        except (redis.RedisError, OSError) as error:
            failure = redis_failure(commands, error)
            is_partial = isinstance(failure, NotExecuted) and not is_transaction
            raise OutcomeUnknown(str(failure)) if is_partial else failure from None

    # DynamoDB

    async def dynamodb(self, operation: str, **request: Any) -> dict[str, Any]:
        try:
            if self.is_async:
                return await self._aiodynamo().send_request(action=operation, payload=request)
            return await asyncio.to_thread(getattr(self._boto3(), xform_name(operation)), **request)
        except botocore.exceptions.ClientError as error:
            fields = error.response["Error"]
            raise _dynamodb_failure(operation, fields["Code"], fields["Message"]) from None
        except (botocore.exceptions.ReadTimeoutError, aiohttp.SocketTimeoutError) as error:
            raise NoReply(repr(error)) from None
        except botocore.exceptions.ParamValidationError:
            raise
        except (botocore.exceptions.BotoCoreError, aiohttp.ClientError, OSError) as error:
            raise _lost_connection(error) from None

    def _dynamodb_url(self) -> str:
        return f"{'https' if self._authority else 'http'}://{self.node.dynamo_address}"

    def _boto3(self) -> Any:
        if self._dynamodb is None:
            verify = str(self._authority) if self._authority else None
            self._dynamodb = dynamo_client.client(self._dynamodb_url(), read_timeout=self._timeout, verify=verify)
            self._stack.callback(self._dynamodb.close)
        return self._dynamodb

    def _aiodynamo(self) -> aiodynamo.client.Client:
        if self._dynamodb is None:
            tls = ssl.create_default_context(cafile=self._authority) if self._authority else True
            timeout = aiohttp.ClientTimeout(connect=TIMEOUT_SECONDS, sock_read=self._timeout)
            session = aiohttp.ClientSession(connector=aiohttp.TCPConnector(ssl=tls), timeout=timeout)
            self._stack.push_async_exit(session)

            async def send(request: Request) -> Response:
                """The library would forget the message of an error with status 500."""
                response = await AIOHTTP(session)(request)
                if response.status != 200:
                    fields = json.loads(response.body)
                    message = fields.get("message") or fields.get("Message", "")
                    operation = request.headers["X-Amz-Target"]
                    raise _dynamodb_failure(operation, fields["__type"].rpartition("#")[2], message)
                return response

            credentials = StaticCredentials(Key(*dynamo_client.CREDENTIALS.values()))
            once = StaticDelayRetry(time_limit_secs=-1)
            self._dynamodb = aiodynamo.client.Client(
                send, credentials, "us-east-1", URL(self._dynamodb_url()), throttle_config=once
            )
        return self._dynamodb

    # gRPC

    async def grpc(self, method: str, request: Message, response: type[Message]) -> Any:
        if self._channel is None:
            library = grpc.aio if self.is_async else grpc
            options = [
                ("grpc.enable_retries", 0),
                ("grpc.enable_http_proxy", 0),
                ("grpc.use_local_subchannel_pool", 1),
                ("grpc.max_reconnect_backoff_ms", 500),
            ]
            if self._authority:
                credentials = grpc.ssl_channel_credentials(self._authority.read_bytes())
                self._channel = library.secure_channel(self.node.address, credentials, options)
            else:
                self._channel = library.insecure_channel(self.node.address, options)
            self._stack.push_async_exit(self._channel) if self.is_async else self._stack.push(self._channel)
        call = self._channel.unary_unary(f"/{method}", type(request).SerializeToString, response.FromString)
        try:
            return await self.call(call, request, timeout=self._timeout)
        except grpc.RpcError as error:
            raise _grpc_failure(method, error) from None


class Clients:
    """The clients of one application."""

    def __init__(self, scene: Scene, stack: AsyncExitStack, timeout: float = TIMEOUT_SECONDS) -> None:
        self._scene = scene
        self._clients = {
            (node, is_async): Client(scene, stack, node, is_async, timeout)
            for node in scene.cluster.nodes
            for is_async in (False, True)
        }

    def any(self, rng: Random) -> Client:
        return self.at(self._scene.any_node(rng), is_async=rng.random() < 0.6)

    def at(self, node: Node, *, is_async: bool = True) -> Client:
        return self._clients[node, is_async]
