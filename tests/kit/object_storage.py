"""Real servers for S3's protocol, SeaweedFS and MinIO, and a proxy that makes one slow, absent or unwilling."""

from __future__ import annotations

import hashlib
import hmac
import http.client
import json
import os
import platform
import re
import socket
import subprocess
import threading
import time
from base64 import b64encode
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import botocore.session
import pyrage
import pytest
from botocore.exceptions import BotoCoreError, ClientError
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from tests.kit.ports import free_port
from tests.kit.tools import program

BUCKET = "archives"
KEYS = {"AWS_ACCESS_KEY_ID": "writer", "AWS_SECRET_ACCESS_KEY": "the-secret-of-the-writer"}
READ_ONLY_KEYS = {"AWS_ACCESS_KEY_ID": "reader", "AWS_SECRET_ACCESS_KEY": "the-secret-of-the-reader"}
NODE_KEYS = {"AWS_ACCESS_KEY_ID": "node", "AWS_SECRET_ACCESS_KEY": "the-secret-of-the-nodes"}
VERSIONED = "versioned"
ISOLATED = {"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": "/dev/null", "NO_PROXY": "127.0.0.1"}
_open_key = cache(pyrage.passphrase.decrypt)
_create_loader = cache(botocore.session.create_loader)


@dataclass(frozen=True)
class Server:
    port: int
    tls_port: int
    """0 without a certificate."""
    client: Any
    node_keys: dict[str, str]
    """They may not change the settings of a bucket. In MinIO, they have the policy of the manual for VERSIONED."""

    def names(self, prefix: str) -> list[str]:
        pages = self.client.get_paginator("list_objects_v2").paginate(Bucket=BUCKET, Prefix=prefix)
        return [one["Key"] for page in pages for one in page.get("Contents", ())]

    def read(self, name: str) -> bytes:
        return self.client.get_object(Bucket=BUCKET, Key=name)["Body"].read()

    def write(self, name: str, data: bytes) -> None:
        self.client.put_object(Bucket=BUCKET, Key=name, Body=data)

    def delete(self, name: str) -> None:
        self.client.delete_object(Bucket=BUCKET, Key=name)


def use_password(monkeypatch: pytest.MonkeyPatch, password: str) -> None:
    """Give this process and its children all that they need for an archive. A key is opened only once, which takes
    a second, and botocore reads its descriptions of services only once."""
    for name in list(os.environ):
        if name.startswith(("AWS_", "ELASTICKV_ARCHIVE_PASSWORD")):
            monkeypatch.delenv(name)
    for name, value in (KEYS | ISOLATED | {"ELASTICKV_ARCHIVE_PASSWORD": password}).items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr(pyrage.passphrase, "decrypt", _open_key)
    monkeypatch.setattr(botocore.session, "create_loader", _create_loader)


def policy_of_the_manual(bucket: str) -> str:
    page = (Path(__file__).parents[2] / "docs/object-storage.md").read_text()
    (policy,) = [block for block in re.findall(r"```json\n(.*?)```", page, re.DOTALL) if "Statement" in block]
    return policy.replace("example-backups", bucket)


def lock_objects(client: Any, bucket: str) -> None:
    """Create a bucket in which nobody can delete a version for a day."""
    client.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    lock = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}}
    client.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration=lock)


def client_of(port: int, keys: dict[str, str], service: str = "s3") -> Any:
    named = {name.lower(): value for name, value in keys.items()}
    url = f"http://127.0.0.1:{port}"
    return botocore.session.Session().create_client(service, "us-east-1", endpoint_url=url, **named)


def cheap_key(password: str) -> bytes:
    """Return a key.age whose scrypt takes no time. The format is at age-encryption.org/v1."""
    secret, salt, nonce = (os.urandom(16) for _ in range(3))
    wrapping = hashlib.scrypt(password.encode(), salt=b"age-encryption.org/v1/scrypt" + salt, n=2, r=8, p=1, dklen=32)
    wrapped = ChaCha20Poly1305(wrapping).encrypt(bytes(12), secret, None)
    header = b"age-encryption.org/v1\n-> scrypt %s 1\n%s\n---" % (b64encode(salt), b64encode(wrapped))
    header = header.replace(b"=", b"")
    mac = hmac.digest(HKDF(SHA256(), 32, b"", b"header").derive(secret), header, "sha256")
    cipher = ChaCha20Poly1305(HKDF(SHA256(), 32, nonce, b"payload").derive(secret))
    payload = cipher.encrypt(bytes(11) + b"\1", f"{pyrage.x25519.Identity.generate()}\n".encode(), None)
    return b"%s %s\n%s%s" % (header, b64encode(mac).rstrip(b"="), nonce, payload)


@contextmanager
def seaweedfs(directory: Path, certificate_and_key: tuple[Path, Path] | None = None) -> Iterator[Server]:
    """Run a server on the loopback address, with the bucket BUCKET."""
    identities = [
        {
            "name": keys["AWS_ACCESS_KEY_ID"],
            "credentials": [{"accessKey": keys["AWS_ACCESS_KEY_ID"], "secretKey": keys["AWS_SECRET_ACCESS_KEY"]}],
            "actions": actions,
        }
        for keys, actions in (
            (KEYS, ["Admin", "Read", "List", "Write"]),
            (READ_ONLY_KEYS, ["Read", "List"]),
            (NODE_KEYS, ["Read", "List", "Write"]),
        )
    ]
    (directory / "s3.json").write_text(json.dumps({"identities": identities}))
    parts = ("master", "volume", "filer", "s3")
    ports = {name: free_port() for part in parts for name in (f"{part}.port", f"{part}.port.grpc")}
    flags = {
        "dir": ".",
        "ip": "127.0.0.1",
        "ip.bind": "127.0.0.1",
        "master.telemetry": "false",
        "master.peers": "none",
        "master.volumeSizeLimitMB": 256,
        "volume.max": 100,
        "volume.minFreeSpace": "10MiB",
        "filer.localSocket": "filer.sock",
        "s3": "true",
        "s3.config": "s3.json",
        "s3.localSocket": "s3.sock",
        "s3.port.iceberg": 0,
    }
    if certificate_and_key is not None:
        ports["s3.port.https"] = free_port()
        flags |= dict(zip(("s3.cert.file", "s3.key.file"), certificate_and_key, strict=True))
    command = [
        program("weed"),
        "-logtostderr",
        "server",
        *(f"-{name}={value}" for name, value in (flags | ports).items()),
    ]
    try:
        with _running(command, directory, {}, ports["s3.port"]) as client:
            yield Server(ports["s3.port"], ports.get("s3.port.https", 0), client, NODE_KEYS)
    finally:
        for part in parts:  # no flag moves these
            Path(f"/tmp/seaweedfs-{part}-grpc-{ports[f'{part}.port.grpc']}.sock").unlink(missing_ok=True)


@contextmanager
def minio(directory: Path) -> Iterator[Server]:
    """Like `seaweedfs`. The keys of the nodes are temporary ones, with a session token."""
    if platform.machine() != "x86_64":
        pytest.skip("conda-forge has MinIO only for x86-64")
    port = free_port()
    environment = {
        "MINIO_ROOT_USER": KEYS["AWS_ACCESS_KEY_ID"],
        "MINIO_ROOT_PASSWORD": KEYS["AWS_SECRET_ACCESS_KEY"],
        "MINIO_UPDATE": "off",
        "MINIO_BROWSER": "off",
    }
    command = [program("minio"), "server", "--quiet", "--address", f"127.0.0.1:{port}", "data"]
    with _running(command, directory, environment, port) as client, closing(client_of(port, KEYS, "sts")) as tokens:
        role = {"RoleArn": "arn:aws:iam::0:role/ignored", "RoleSessionName": "node"}
        given = tokens.assume_role(**role, Policy=policy_of_the_manual(VERSIONED))["Credentials"]
        keys = (given["AccessKeyId"], given["SecretAccessKey"], given["SessionToken"])
        yield Server(port, 0, client, dict(zip((*KEYS, "AWS_SESSION_TOKEN"), keys, strict=True)))


@contextmanager
def _running(command: list[str], directory: Path, environment: dict[str, str], port: int) -> Iterator[Any]:
    environment = environment | {"HOME": str(directory)}
    with (
        (directory / "log").open("wb") as log,
        subprocess.Popen(command, cwd=directory, env=environment, stdout=log, stderr=log) as process,
        closing(client_of(port, KEYS)) as client,
    ):
        try:
            end = time.monotonic() + 120
            while not _is_ready(client, port):
                assert process.poll() is None, (directory / "log").read_text()[-3000:]
                assert time.monotonic() < end, (directory / "log").read_text()[-3000:]
                time.sleep(0.1)
            yield client
        finally:
            process.kill()


def _is_ready(client: Any, port: int) -> bool:
    with suppress(OSError, BotoCoreError, ClientError):
        socket.create_connection(("127.0.0.1", port)).close()
        with suppress(ClientError):
            client.create_bucket(Bucket=BUCKET)
        client.put_object(Bucket=BUCKET, Key="ready", Body=bytes(5000))
        return True
    return False


class Proxy(ThreadingHTTPServer):
    """Passes requests to the server, unless `fault` returns something else for their method and path:

    a number      answer with this status
    a pair        answer with this status and this code
    "away"        close the connection
    "lost"        pass the request, and close the connection

    `provider` gets the method, the path and the headers. It returns None, or a pair like `fault`.
    """

    def __init__(self, server: Server) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.target = server.port
        self.port = self.server_address[1]
        self.requests: list[tuple[str, str]] = []
        self.fault: Callable[[str, str], int | str | None] = lambda method, path: None
        self.provider: Callable[[str, str, dict[str, str]], tuple[int, str] | None] = lambda *_: None
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def handle_error(self, *_: object) -> None:
        """A client was killed."""

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Proxy

    def forward(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append((self.command, self.path))
        headers = dict(self.headers)
        fault = self.server.fault(self.command, self.path) or self.server.provider(self.command, self.path, headers)
        if isinstance(fault, int):
            fault = fault, "AccessDenied" if fault == 403 else "SlowDown"
        if isinstance(fault, tuple):
            status, code = fault
            self.answer(status, [], f"<Error><Code>{code}</Code><Message>of the test</Message></Error>".encode())
            return
        self.close_connection = fault in ("away", "lost")
        if fault == "away":
            return
        with closing(http.client.HTTPConnection("127.0.0.1", self.server.target, timeout=60)) as connection:
            connection.request(self.command, self.path, body, headers)
            response = connection.getresponse()
            data = response.read()
        if fault != "lost":
            self.answer(response.status, response.getheaders(), data)

    do_GET = do_PUT = do_POST = do_DELETE = forward

    def answer(self, status: int, headers: list[tuple[str, str]], data: bytes) -> None:
        self.send_response_only(status)
        for name, value in headers:
            if name.lower() not in ("content-length", "transfer-encoding", "connection"):
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)
