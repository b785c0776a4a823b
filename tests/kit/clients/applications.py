"""Lets Celery and boto3 work with nothing but the address of an endpoint, while a command causes a fault.

    python -m tests.kit.clients.applications 10.213.71.10 DIRECTORY [--orderly] [--timeouts] -- docker stop ...

Celery uses the Redis port of the leader, and boto3 both DynamoDB ports. They have their default settings, unless
`--timeouts` adds those that docs/endpoint.md recommends. The last line of the output has the figures as JSON. The exit
code is 1 if an acknowledged write is missing, or if, with `--orderly`, a call raises any error.

Celery takes a task with BRPOP, so the task that a worker is receiving is lost with its connection, as with Redis. So
each task is also sent to a queue without a worker, where none may be missing. The environment is that of `every_type`.
"""

import argparse
import json
import os
import socket
import subprocess
import sys
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from itertools import pairwise
from pathlib import Path
from urllib.parse import urlencode

import boto3
import celery
from botocore.config import Config

from tests.kit.clients.every_type import clients_of_environment
from tests.kit.eventually import wait_until

INTERVAL, BEFORE, AFTER = 0.2, 3.0, 10.0

KEEPALIVE = {socket.TCP_KEEPIDLE: 1, socket.TCP_KEEPINTVL: 1, socket.TCP_KEEPCNT: 3}


class Writer:
    """Calls `write` with one number after the other, and never repeats a call."""

    def __init__(self, write):
        self._write = write
        self.acknowledged, self.errors = {}, []

    def run(self, stop):
        number = 0
        while not stop.wait(INTERVAL):
            number += 1
            try:
                self._write(number)
            except Exception as error:  # whatever the library raises is what the application would get
                self.errors.append(repr(error))
            else:
                self.acknowledged[number] = time.time()


def tls_files():
    """Return the CA certificate, and the client's certificate and key."""
    return [os.environ[f"ELASTICKV_TLS_{name}_FILE"] for name in ("CA", "CERT", "KEY")]


def broker_url(host):
    options = dict(zip(("ssl_ca_certs", "ssl_certfile", "ssl_keyfile"), tls_files(), strict=True))
    return f"rediss://:{os.environ['REDISCLI_AUTH']}@{host}:6379/0?ssl_cert_reqs=required&{urlencode(options)}"


def dynamodb(url, timeouts):
    authority, *certificate = tls_files()
    config = Config(client_cert=tuple(certificate), **({"connect_timeout": 1, "read_timeout": 3} if timeouts else {}))
    return boto3.client("dynamodb", "local", endpoint_url=url, verify=authority, config=config)


def create_table(client, name):
    client.create_table(
        TableName=name,
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )


def start_worker(stack, environment, queue, log):
    command = [sys.executable, "-m", "celery", "-A", "tests.kit.clients.celery_application", "worker", "--pool=solo"]
    # With mingle, a worker would look for other workers for a second after each new connection.
    with log.open("wb") as output:
        worker = subprocess.Popen(
            [*command, "--without-mingle", "--loglevel=INFO", f"--queues={queue}"],
            env=os.environ | environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
        )
    stack.callback(worker.wait)
    stack.callback(worker.kill)
    wait_until(lambda: " ready." in log.read_text(), "the worker is ready", timeout=60)


def tasks_run(notes):
    """Return the number and the time of each task that has run."""
    return [(int(number), float(at)) for number, at in map(str.split, notes.read_text().splitlines())]


def longest_pause(times, began, ended):
    return round(max(b - a for a, b in pairwise([began, *sorted(at for at in times if at < ended), ended])), 2)


def work(writers, command):
    """Let the writers work before, during and after the command. Return when they began and ended."""
    stop, began = threading.Event(), time.time()
    with ThreadPoolExecutor(len(writers)) as threads:
        running = [threads.submit(writer.run, stop) for writer in writers]
        try:
            time.sleep(BEFORE)
            # A playbook must not take the processor from the applications, which would look like a pause.
            subprocess.run(["nice", *command], check=True, stdin=subprocess.DEVNULL)
            time.sleep(AFTER)
        finally:
            stop.set()
        ended = time.time()
    for one in running:
        one.result()
    return began, ended


def measure(host, directory, timeouts, command):
    name, notes, log = uuid.uuid4().hex, directory / "tasks.txt", directory / "worker.log"
    notes.write_text("")
    settings = {}
    if timeouts:
        options = {"socket_connect_timeout": 1, "socket_keepalive": True, "socket_keepalive_options": KEEPALIVE}
        settings = {"broker_transport_options": options}
    tables = {port: dynamodb(f"https://{host}:{port}", timeouts) for port in (8000, 8001)}
    create_table(tables[8000], name)
    with ExitStack() as stack:
        environment = {"APPLICATION_BROKER": broker_url(host), "APPLICATION_NOTES": str(notes)}
        start_worker(stack, environment | {"APPLICATION_SETTINGS": repr(settings)}, name, log)
        application = stack.enter_context(celery.Celery(broker=broker_url(host), changes=settings))

        def send(queue):
            return Writer(lambda n: application.send_task("note", (n,), task_id=str(n), queue=queue))

        def put(port):
            return Writer(lambda n: tables[port].put_item(TableName=name, Item={"id": {"S": f"{port}:{n}"}}))

        writers = {"tasks": send(name), "waiting tasks": send(f"{name}-waiting")}
        writers |= {f"items at {port}": put(port) for port in tables}
        began, ended = work(writers.values(), command)
        with suppress(AssertionError):  # the missing tasks are counted below
            sent = set(writers["tasks"].acknowledged)
            wait_until(lambda: sent <= {number for number, _ in tasks_run(notes)}, "all tasks have run", timeout=5)

    store, client = clients_of_environment(host)
    pages = client.get_paginator("scan").paginate(TableName=name)
    items = [item["id"]["S"].split(":") for page in pages for item in page["Items"]]
    present = {f"items at {port}": {int(n) for at, n in items if at == str(port)} for port in tables}
    present["tasks"] = {number for number, _ in tasks_run(notes)}
    present["waiting tasks"] = {int(json.loads(one)["headers"]["id"]) for one in store.lrange(f"{name}-waiting", 0, -1)}
    pauses = {kind: longest_pause(writer.acknowledged.values(), began, ended) for kind, writer in writers.items()}
    return {
        "acknowledged": sum(len(writer.acknowledged) for writer in writers.values()),
        "missing": {kind: len(set(writer.acknowledged) - present[kind]) for kind, writer in writers.items()},
        "pauses": pauses | {"worker": longest_pause((at for _, at in tasks_run(notes)), began, ended)},
        "errors": [error for writer in writers.values() for error in writer.errors],
        "reconnections": log.read_text().count("Connection to broker lost"),
    }


def failures(figures, orderly):
    may_miss = {"tasks": 0 if orderly else figures["reconnections"]}
    found = [
        f"{count} {kind} are missing" for kind, count in figures["missing"].items() if count > may_miss.get(kind, 0)
    ]
    return found + (figures["errors"] if orderly else [])


def main():
    own, command = sys.argv[1 : sys.argv.index("--")], sys.argv[sys.argv.index("--") + 1 :]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("host")
    parser.add_argument("directory", type=Path)
    parser.add_argument("--orderly", action="store_true")
    parser.add_argument("--timeouts", action="store_true")
    arguments = parser.parse_args(own)
    arguments.directory.mkdir(parents=True, exist_ok=True)
    figures = measure(arguments.host, arguments.directory, arguments.timeouts, command)
    figures["failures"] = failures(figures, arguments.orderly)
    print(json.dumps(figures))
    return int(bool(figures["failures"]))


if __name__ == "__main__":
    sys.exit(main())
