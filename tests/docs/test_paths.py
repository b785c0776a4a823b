"""Follows the three paths of the manual from top to bottom, with other addresses.

docs/production.md needs machines from its step 5 on, so the Molecule scenario `first-day` runs the whole page.
"""

import json
import re
import shlex
import signal

import pytest
import redis

from tests.docs import production
from tests.docs.pages import PROJECT, blocks, steps
from tests.kit.certificates import Authority
from tests.kit.eventually import wait_until
from tests.kit.references.redis_server import Server, running_redis_server
from tests.kit.tools import program

pytestmark = pytest.mark.e2e


def test_try_it_in_five_minutes(shell, tmp_path):
    """test_commands.py runs step 1, the installation."""
    page = {number: "".join(found) for number, found in steps("docs/try.md").items()}
    # The ports of a demo are on the default host of redis-cli.
    (tmp_path / "programs/redis-cli").write_text(f'#!/bin/sh\nexec {program("redis-cli")} "$@"\n')
    shell.environment["TMPDIR"] = str(tmp_path)
    demo = shell.start(f"exec {page[2]}")
    wait_until(lambda: "Ctrl-C" in shell.printed(demo) or demo.poll() is not None, "the demo is ready")
    assert demo.poll() is None, shell.printed(demo)
    first_command = re.search(r"^  (\S.*\n)", shell.printed(demo), re.MULTILINE)[1]
    (directory,) = tmp_path.glob("elastickv-demo-*")
    assert first_command == f". {directory}/env\n"

    output = shell.run(first_command + "".join(f"{page[number]}echo END OF STEP\n" for number in sorted(page)[2:]))
    written, found, scanned, killed, _, _ = output.split("END OF STEP\n")
    assert written.startswith("OK\nhello\n")
    assert "3 of 3 nodes answer; 1 more may fail" in written
    assert found == 'OK\n1\nbook:5\n$\n{"title":"Machines and Mechanisms","author":"David Myszka","year":1999}\n'
    assert {item["id"]["S"] for item in json.loads(scanned)["Items"]} == {"greeting", "welcome", "next"}
    assert re.search(r"\n1\n2\nn1 runs again.*3 of 3 nodes answer.*have the same.*\n2\n$", killed, re.DOTALL), killed

    demo.send_signal(signal.SIGINT)
    assert demo.wait() == 0, shell.printed(demo)
    assert not directory.exists()


def test_move_an_application_over(shell, tmp_path):
    """One node with TLS and a password stands for the endpoint of a cluster."""
    page = {number: "".join(found).replace("10.0.0.10", shell.host) for number, found in steps("docs/move.md").items()}
    (tmp_path / "redis.password").write_text("new-password\n")
    (tmp_path / "old.password").write_text("old-password\n")
    tls = Authority(tmp_path).flags("n1", shell.host)
    shell.start(f"elastickv {shlex.join(tls)} --redisRequirePassFile redis.password")
    new = redis.Redis(shell.host, password="new-password", ssl=True, ssl_ca_certs=tmp_path / "ca.crt")
    with running_redis_server(server=Server.REDIS_8) as server, server.client() as old, new:
        old.config_set("requirepass", "old-password")
        old.config_set("repl-diskless-sync-delay", 0)
        old.set("session", "ann", ex=3600)
        old.rpush("jobs", "first")
        connect = page[1].replace("old.example.com:6379", f"{server.host}:{server.port}")
        wait_until(new.ping, "the node answers")
        assert shell.run(connect) == "PONG\nPONG\n"

        # Redis 8.8 has arrays, which the cluster lacks.
        old.execute_command("ARLEN", "missing")
        assert shell.run(connect + page[2]).startswith("PONG\nPONG\narlen\n")
        assert new.dbsize() == 0

        copying = shell.start(f"{connect}exec {page[3]}")
        wait_until(lambda: "up to date" in shell.printed(copying) or copying.poll() is not None, "it is up to date")
        old.rpush("jobs", "second")
        copying.send_signal(signal.SIGINT)
        assert copying.wait() == 0, shell.printed(copying)

        shown = "".join(block for block in blocks("docs/move.md") if block.startswith(("1200000", "catching up")))
        assert [
            line for line in re.sub(r"1200000|1000", "2", shown).splitlines() if line not in shell.printed(copying)
        ] == []
        assert shell.run(connect + page[4] + page[6]).startswith("PONG\nPONG\n2\n2\n")
        assert new.lrange("jobs", 0, -1) == [b"first", b"second"]
        assert 0 < new.ttl("session") <= 3600
        assert b"second" in (tmp_path / "dump.rdb").read_bytes()


def test_the_path_to_production_gives_the_example_all_its_secrets(shell, tmp_path):
    collection = tmp_path / ".ansible/collections/ansible_collections/elastickv/cluster"
    collection.mkdir(parents=True)
    (collection / "inventories").symlink_to(PROJECT / "inventories")
    shell.environment |= {"AWS_ACCESS_KEY_ID": "0123", "AWS_SECRET_ACCESS_KEY": "a/b+c"}
    shell.run(production.commands([2], shell.network))
    production.edit_inventory(tmp_path, shell.network, "s3:http://127.0.0.1:1/bucket")
    shell.run(production.commands([4], shell.network))

    node = json.loads(shell.run("ansible-inventory -i production/hosts.yml --host n3"))
    used = set(re.findall(r"\{\{ (vault_\w+) (?!\| default)", json.dumps(node)))
    assert used == {name for name in node if name.startswith("vault_")}
    assert re.fullmatch("[0-9a-f]{64}", node["vault_elastickv_backup_password"])
    assert node["vault_elastickv_backup_environment"] == {"AWS_ACCESS_KEY_ID": "0123", "AWS_SECRET_ACCESS_KEY": "a/b+c"}
    assert (node["ansible_host"], node["elastickv_image_source"]) == (f"{shell.network}.113", "archive")
    assert (tmp_path / "production/group_vars/elastickv/vault.yml").read_text().startswith("$ANSIBLE_VAULT;")
