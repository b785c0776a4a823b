"""Whole drills whose clients use a real Valkey, through a proxy that loses replies or breaks transactions."""

import asyncio
import json
import random
from contextlib import suppress
from dataclasses import replace

import pytest

from elastickv import cli
from elastickv.drill import recording, transaction_clients
from elastickv.drill.transaction_checker import transaction_figures
from tests.kit.clusters.grpc_node import grpc_node
from tests.kit.references.redis_server import running_redis_server

PING = b"*1\r\n$4\r\nPING\r\n"


def unchanged(data):
    return data


async def pump(reader, writer, change):
    """Closes the connection if `change` returns nothing."""
    with suppress(ConnectionError):
        while data := change(await reader.read(1 << 20)):
            writer.write(data)
    writer.close()


@pytest.fixture
def valkey():
    with running_redis_server() as server:
        yield server


@pytest.fixture
def drill(valkey, tmp_path, monkeypatch):
    """Runs a drill until its transactions meet a condition, and returns its exit code and their figures."""
    monkeypatch.setattr(transaction_clients, "round_seconds", lambda pause: 0.03)

    async def run(until, *flags, requests=unchanged, replies=unchanged):
        async def serve(reader, writer):
            from_server, to_server = await asyncio.open_connection(valkey.host, valkey.port)
            await asyncio.gather(pump(reader, to_server, requests), pump(from_server, writer, replies))

        async with grpc_node() as node, await asyncio.start_server(serve, "127.0.0.1", 0) as proxy:
            redis = f"127.0.0.1:{proxy.sockets[0].getsockname()[1]}"
            member = replace(node.control.status().members[0], address=node.address, redis_address=redis)
            node.control.become(node_id=member.id, members=(member,))
            words = ["drill", f"--address={node.address}", f"--out={tmp_path}", "--duration=60s", "--keyLifetime=0.3s"]
            running = asyncio.create_task(asyncio.to_thread(cli.main, [*words, *flags]))
            while not running.done():
                await asyncio.sleep(0.1)
                with suppress(FileNotFoundError):
                    recorded = recording.load(tmp_path)
                    if len(recorded.operations) > 50 and until(transaction_figures(recorded)):
                        recording.append_event(tmp_path, "", recording.END)
        with valkey.client() as client:
            assert client.keys() == []
        return running.result(), json.loads((tmp_path / "report.json").read_text())["transactions"]

    return run


async def test_lost_requests_and_replies_cause_no_alarm(drill):
    chance = random.Random(1)

    def lossy(data):
        return b"" if chance.random() < 0.03 else data

    def enough(found):
        return min(found["long"], found["watched"], found["unknown"]) >= 5

    code, found = await drill(enough, "--transactions=auto", requests=lossy, replies=lossy)
    assert (code, found["violations"]) == (0, [])
    assert enough(found)


async def test_half_transactions_are_found(drill, capsys):
    def with_wrong_end(data):
        return data.replace(b"INCR", b"DECR") if data.endswith(b"pair-b\r\n") else data

    code, found = await drill(lambda found: found["half"], requests=with_wrong_end)
    assert code == 1
    assert f"failed: half transactions: {found['half']}\n" in capsys.readouterr().out


async def test_lost_updates_in_the_large_string_are_found(drill, capsys):
    def without_watch(data):
        return PING if b"WATCH" in data and b":large" in data else data

    code, found = await drill(lambda found: found["lost_updates"], requests=without_watch)
    assert (code, found["half"], found["extra_updates"]) == (1, 0, 0)
    assert f"failed: lost updates: {found['lost_updates']}\n" in capsys.readouterr().out


async def test_transactions_can_be_turned_off(drill, tmp_path):
    code, found = await drill(lambda found: found["unchecked"], "--transactions=off")
    assert (code, found["unchecked"]) == (0, "--transactions is off")
    assert recording.load(tmp_path).transactions == []


@pytest.mark.parametrize("further", ["+eval +getrange +setrange", ""])
async def test_a_restricted_user(drill, valkey, tmp_path, further):
    with valkey.client() as client:
        rules = f"on >secret ~drill:* +get +set +incr +del +watch +multi +exec {further}"
        client.execute_command("ACL", "SETUSER", "tester", *rules.split())
    (tmp_path / "password").write_text("secret")
    flags = "--redisUser=tester", f"--redisRequirePassFile={tmp_path / 'password'}", "--maxFailed=0", "--maxUnknown=0"
    code, found = await drill(lambda found: found["unchecked"] or (found["long"] and found["watched"]), *flags)
    assert code == 0
    assert ("lacks a permission: NOPERM" in found["unchecked"]) == (not further)
    assert bool(found["committed"]) == bool(further)
