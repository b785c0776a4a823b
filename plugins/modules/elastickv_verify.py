#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""See DOCUMENTATION."""

from __future__ import annotations

import json
import shutil
import time
from typing import Any

from ansible.module_utils.basic import AnsibleModule

DOCUMENTATION = r"""
module: elastickv_verify
short_description: Verify one Elastickv node with grpcurl and redis-cli
description:
  - Follows steps 5 and 6 of the guide. It writes to O(write_to), and reads the value from the node.
  - In check mode, it does not use redis-cli.
options:
  container: {description: Container in which the programs run. By default they run on the host., type: str}
  grpcurl: {description: The program with its options., type: list, elements: str, required: true}
  redis_cli: {description: The program with its options., type: list, elements: str, required: true}
  raft: {description: gRPC address of the node., type: str, required: true}
  redis: {description: Redis address of the node., type: str, required: true}
  write_to: {description: Redis address of the node that gets the write., type: str, required: true}
  key: {description: The key to write. It expires after five minutes., type: str, required: true}
  password: {description: "Redis password. If there is one, clients without it must be refused.", type: str}
author: The Elastickv authors
"""

EXAMPLES = r"""
- name: Verify the node
  elastickv.cluster.elastickv_verify:
    container: elastickv
    grpcurl: [grpcurl, -plaintext]
    redis_cli: [redis-cli]
    raft: 10.0.0.12:50051
    redis: 10.0.0.12:6379
    write_to: 10.0.0.11:6379
    key: elastickv:health
"""

RETURN = r"""
voters: {description: "The address of each voter, by ID.", type: dict, returned: success}
leader: {description: Address of the leader; empty when the node knows none., type: str, returned: success}
"""

WAIT_SECONDS = 30
# The password comes from stdin, so that no process list shows it.
WITH_PASSWORD = ["sh", "-c", 'IFS= read -r REDISCLI_AUTH; export REDISCLI_AUTH; exec "$0" "$@"']


def run(module: AnsibleModule, words: list[str], data: str | None = None) -> tuple[int, str, str]:
    container = module.params["container"]
    where = ["docker", "exec", "--interactive", container] if container else []
    code, output, error = module.run_command([*where, *words], data=data, expand_user_and_vars=False)
    return code, output.strip(), error.strip()


def grpcurl(module: AnsibleModule, *words: str) -> tuple[int, str, str]:
    # Without NO_PROXY, newer releases of grpcurl would connect through HTTPS_PROXY.
    return run(module, ["env", "NO_PROXY=*", *module.params["grpcurl"], *words])


def call(module: AnsibleModule, method: str) -> Any:
    code, output, error = grpcurl(module, "-d", "{}", module.params["raft"], f"RaftAdmin/{method}")
    if code:
        module.fail_json(msg=f"RaftAdmin/{method} at {module.params['raft']} has failed: {error}")
    return json.loads(output)


def expect(module: AnsibleModule, address: str, words: list[str], reply: str, password: str | None) -> None:
    host, _, port = address.rpartition(":")
    command = [*module.params["redis_cli"], "-h", host.strip("[]"), "-p", port, *words]
    _, output, error = run(module, [*WITH_PASSWORD, *command], password) if password else run(module, command)
    # After a refused or unnecessary password, redis-cli continues and only reports the problem on stderr.
    if output.partition(" ")[0] != reply or "AUTH failed" in error:
        module.fail_json(msg=f'{words[0]} at {address} returned "{output}" instead of "{reply}". {error}'.strip())


def main() -> None:
    program = {"type": "list", "elements": "str", "required": True}
    module = AnsibleModule(
        argument_spec={
            "container": {"type": "str"},
            "grpcurl": program,
            "redis_cli": program,
            "raft": {"type": "str", "required": True},
            "redis": {"type": "str", "required": True},
            "write_to": {"type": "str", "required": True},
            "key": {"type": "str", "required": True, "no_log": False},
            "password": {"type": "str", "no_log": True},
        },
        supports_check_mode=True,
    )
    p = module.params
    if not p["container"] and (missing := [p[x][0] for x in ("grpcurl", "redis_cli") if not shutil.which(p[x][0])]):
        module.fail_json(
            msg=f"{', '.join(missing)} cannot be executed; install them, set elastickv_verify_grpcurl and "
            "elastickv_verify_redis_cli, or omit elastickv_verify_host to use the containers of the nodes"
        )
    deadline = time.monotonic() + WAIT_SECONDS
    while "RaftAdmin" not in (listed := grpcurl(module, p["raft"], "list"))[1].splitlines():
        if time.monotonic() > deadline:
            module.fail_json(msg=f"{p['raft']} does not list the service RaftAdmin: {listed[2] or listed[1]}")
        time.sleep(1)
    servers = call(module, "GetConfiguration").get("servers", [])
    # grpcurl omits fields with their default value, so voters have no suffrage.
    voters = {server["id"]: server["address"] for server in servers if "suffrage" not in server}
    leader = call(module, "Leader").get("address", "")
    if not module.check_mode:
        expect(module, p["write_to"], ["SET", p["key"], "ok", "EX", "300"], "OK", p["password"])
        expect(module, p["redis"], ["GET", p["key"]], "ok", p["password"])
        if p["password"]:
            expect(module, p["redis"], ["GET", p["key"]], "NOAUTH", None)
    # Ansible would mask a short password wherever it occurs in an ID or an address.
    module.no_log_values.clear()
    module.params["password"] = None
    module.exit_json(changed=False, voters=voters, leader=leader)


if __name__ == "__main__":
    main()
