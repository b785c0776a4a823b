"""A table and clients for tests of DynamoDB on real clusters."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from tests.kit.clients import dynamo_client
from tests.kit.clusters.local_cluster import Node

TABLE: dict[str, Any] = {
    "AttributeDefinitions": [{"AttributeName": "a", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "a", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
_AWS = """
import contextlib, io, json, sys
from awscli.clidriver import create_clidriver
driver = create_clidriver()
for line in sys.stdin:
    with contextlib.redirect_stdout(io.StringIO()) as output:
        code = driver.main(json.loads(line))
    print(json.dumps([code, output.getvalue()]), flush=True)
"""


def url(node: Node) -> str:
    return f"http://{node.dynamo_address}"


def client(node: Node, **options: Any) -> Any:
    """A client without retries."""
    return dynamo_client.client(url(node), **options)


@contextmanager
def command_line() -> Iterator[Callable[..., Any]]:
    """Yield a function that runs `aws dynamodb` with a node, and raises OSError if that fails.

    All commands share one process, because its start takes a second."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
    environment |= {name.upper(): value for name, value in dynamo_client.CREDENTIALS.items()}
    environment |= {"AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull}
    environment |= {"AWS_DEFAULT_REGION": "us-east-1", "AWS_MAX_ATTEMPTS": "2"}
    pipe = subprocess.PIPE
    with subprocess.Popen([sys.executable, "-c", _AWS], env=environment, stdin=pipe, stdout=pipe, text=True) as process:

        def aws(node: Node, *words: str) -> Any:
            words = ("dynamodb", *words, "--endpoint-url", url(node), "--output", "json")
            print(json.dumps(words), file=process.stdin, flush=True)
            code, output = json.loads(process.stdout.readline())
            if code:
                raise OSError(f"{words} has ended with {code}")
            return json.loads(output or "null")

        yield aws
