#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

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
author: The Elastickv authors (!UNKNOWN)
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

import json
import shlex
import shutil
import time
from typing import Any, NamedTuple

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_stdin import run_with_input

WAIT_SECONDS = 30


class Result(NamedTuple):
    code: int
    output: str
    error: str


def run(module: AnsibleModule, commands: list[str]) -> list[Result]:
    """Run the commands in one shell, because `docker exec` takes longer than they do. They may read $password."""
    # The password comes from stdin, so that no process list shows it. Null bytes separate the results.
    lines = ["IFS= read -r password", *(f"{line}; printf '\\0%d\\0' $?; printf '\\0' >&2" for line in commands)]
    container = module.params["container"]
    where = ["docker", "exec", "--interactive", container] if container else []
    code, output, error = run_with_input(
        module, [*where, "sh", "-c", "\n".join(lines)], module.params["password"] or ""
    )
    outputs, errors = output.split("\0"), error.split("\0")
    if len(outputs) != 2 * len(commands) + 1 or len(errors) != len(commands) + 1:  # the container does not run
        return [Result(code or 1, "", error.replace("\0", "").strip())] * len(commands)
    return [Result(int(outputs[2 * n + 1]), outputs[2 * n].strip(), errors[n].strip()) for n in range(len(commands))]


def ask_raft_admin(module: AnsibleModule, methods: list[str]) -> list[Any]:
    """Wait until the node lists the service RaftAdmin, and return the answers of these methods."""
    raft = module.params["raft"]
    # Without NO_PROXY, newer releases of grpcurl would connect through HTTPS_PROXY.
    grpcurl = ["env", "NO_PROXY=*", *module.params["grpcurl"]]
    commands = [[*grpcurl, raft, "list"], *([*grpcurl, "-d", "{}", raft, f"RaftAdmin/{name}"] for name in methods)]
    deadline = time.monotonic() + WAIT_SECONDS
    while True:
        listed, *answers = run(module, [shlex.join(words) for words in commands])
        if "RaftAdmin" in listed.output.splitlines():
            break
        if time.monotonic() > deadline:
            module.fail_json(msg=f"{raft} does not list the service RaftAdmin: {listed.error or listed.output}")
        time.sleep(1)
    for number, answer in enumerate(answers):
        if answer.code:
            module.fail_json(msg=f"RaftAdmin/{methods[number]} at {raft} has failed: {answer.error}")
    return [json.loads(answer.output) for answer in answers]


def write_and_read(module: AnsibleModule) -> None:
    p = module.params
    # The address, the command, its expected reply, and whether the client has the password.
    steps = [
        (p["write_to"], ["SET", p["key"], "ok", "EX", "300"], "OK", bool(p["password"])),
        (p["redis"], ["GET", p["key"]], "ok", bool(p["password"])),
        *([(p["redis"], ["GET", p["key"]], "NOAUTH", False)] if p["password"] else []),
    ]
    commands = []
    for address, words, _reply, has_password in steps:
        host, port = address.rsplit(":", 1)
        line = shlex.join([*p["redis_cli"], "-h", host.strip("[]"), "-p", port, *words])
        commands.append(f'REDISCLI_AUTH="$password" {line}' if has_password else line)
    for number, result in enumerate(run(module, commands)):
        address, words, reply = steps[number][:3]
        # After a refused or unnecessary password, redis-cli continues and only reports the problem on stderr.
        if result.output.partition(" ")[0] != reply or "AUTH failed" in result.error:
            text = f'{words[0]} at {address} returned "{result.output}" instead of "{reply}". {result.error}'
            module.fail_json(msg=text.strip())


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
    configuration, leader = ask_raft_admin(module, ["GetConfiguration", "Leader"])
    # grpcurl omits fields with their default value, so voters have no suffrage.
    voters = {
        server["id"]: server["address"] for server in configuration.get("servers", []) if "suffrage" not in server
    }
    if not module.check_mode:
        write_and_read(module)
    # Ansible would mask a short password wherever it occurs in an ID or an address.
    module.no_log_values.clear()
    module.params["password"] = None
    module.exit_json(changed=False, voters=voters, leader=leader.get("address", ""))


if __name__ == "__main__":
    main()
