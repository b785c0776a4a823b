#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_access
short_description: Check which passwords and access keys an Elastickv node accepts
description:
  - Logs in to the Redis API with each password, and signs a DynamoDB request with each access key.
  - Fails if the node refuses one that should be valid, or accepts one that should not be valid any more.
  - Without O(reload) it changes nothing, and does the same in check mode.
options:
  host:
    description: Address of the node.
    type: str
    required: true
  redis_port:
    description: Redis port.
    type: int
    default: 6379
  dynamo_port:
    description: DynamoDB port.
    type: int
    default: 8000
  passwords:
    description: Passwords of the default Redis user that must be valid.
    type: list
    elements: str
    default: []
  former_passwords:
    description: Passwords that must not be valid.
    type: list
    elements: str
    default: []
  access_keys:
    description: Secret access keys that must be valid, by access key ID.
    type: dict
    default: {}
  former_access_keys:
    description: Secret access keys that must not be valid, by access key ID.
    type: dict
    default: {}
  reload:
    description: Container whose node reads its secrets again. This is a change if anything was not as expected.
    type: str
  wait:
    description: How many seconds to wait until everything is as expected.
    type: float
    default: 0
extends_documentation_fragment: [elastickv.cluster.redis_tls]
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Check that only the new password is valid
  elastickv.cluster.elastickv_access:
    host: 10.0.0.11
    passwords: ["{{ vault_new_password }}"]
    former_passwords: ["{{ vault_old_password }}"]
"""

RETURN = r"""
checks: {description: How many passwords and access keys were tried., type: int, returned: success}
"""

import hashlib
import hmac
import http.client
import ssl
import time
from collections.abc import Iterator, Mapping
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_redis import (
    TLS_OPTIONS,
    Redis,
    RedisError,
    tls_of,
)

POLL_SECONDS = 0.2


def accepts_password(host: str, port: int, password: str, tls: ssl.SSLContext | None = None) -> bool:
    with Redis(host, port, tls) as redis:
        try:
            redis.call("AUTH", password)
        except RedisError as error:
            if str(error).startswith("WRONGPASS"):
                return False
            raise
    return True


def signed(host: str, target: str, body: str, key: str, secret: str) -> dict[str, str]:
    """Return the headers of a DynamoDB request with Signature Version 4."""
    date = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    headers = {"content-type": "application/x-amz-json-1.0", "host": host, "x-amz-date": date, "x-amz-target": target}
    names = ";".join(headers)
    lines = [f"{name}:{value}" for name, value in headers.items()]
    request = "\n".join(["POST", "/", "", *lines, "", names, hashlib.sha256(body.encode()).hexdigest()])
    scope = f"{date[:8]}/us-east-1/dynamodb/aws4_request"
    text = "\n".join(["AWS4-HMAC-SHA256", date, scope, hashlib.sha256(request.encode()).hexdigest()])
    digest = f"AWS4{secret}".encode()
    for part in (*scope.split("/"), text):
        digest = hmac.new(digest, part.encode(), hashlib.sha256).digest()
    proof = f"AWS4-HMAC-SHA256 Credential={key}/{scope}, SignedHeaders={names}, Signature={digest.hex()}"
    return {**headers, "authorization": proof}


def accepts_key(host: str, port: int, key: str, secret: str, tls: ssl.SSLContext | None = None) -> bool:
    if tls is None:
        connection = http.client.HTTPConnection(host, port, timeout=10)
    else:
        connection = http.client.HTTPSConnection(host, port, timeout=10, context=tls)
    body = '{"Limit": 1}'
    try:
        connection.request(
            "POST", "/", body, signed(f"{host}:{port}", "DynamoDB_20120810.ListTables", body, key, secret)
        )
        response = connection.getresponse()
        answer = response.read().decode("utf-8", "replace")
    finally:
        connection.close()
    if response.status == 200 or "AccessDeniedException" in answer:  # the key may be limited to some tables
        return True
    if "UnrecognizedClientException" in answer or "InvalidSignatureException" in answer:
        return False
    raise OSError(f"status {response.status}: {answer[:200]}")


def problems(p: Mapping[str, Any]) -> Iterator[str]:
    """Yield what differs from the expected state. The texts contain no secrets."""
    tls = tls_of(p)
    for valid, option in ((True, "passwords"), (False, "former_passwords")):
        for number, password in enumerate(p[option], 1):
            if accepts_password(p["host"], p["redis_port"], password, tls) is not valid:
                yield f"number {number} of {option} is {'not' if valid else 'still'} valid"
    for valid, option in ((True, "access_keys"), (False, "former_access_keys")):
        for key, secret in p[option].items():
            if accepts_key(p["host"], p["dynamo_port"], key, str(secret), tls) is not valid:
                yield f"the access key {key} of {option} is {'not' if valid else 'still'} valid"


def differences(p: Mapping[str, Any]) -> list[str]:
    try:
        return list(problems(p))
    except (OSError, http.client.HTTPException, RedisError) as error:
        return [str(error)]


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "host": {"type": "str", "required": True},
            "redis_port": {"type": "int", "default": 6379},
            "dynamo_port": {"type": "int", "default": 8000},
            "passwords": {"type": "list", "elements": "str", "default": [], "no_log": True},
            "former_passwords": {"type": "list", "elements": "str", "default": [], "no_log": True},
            "access_keys": {"type": "dict", "default": {}, "no_log": True},
            "former_access_keys": {"type": "dict", "default": {}, "no_log": True},
            "wait": {"type": "float", "default": 0},
            "reload": {"type": "str"},
            **TLS_OPTIONS,
        },
        supports_check_mode=True,
    )
    p = module.params
    changed = False
    if p["reload"] and not module.check_mode:
        changed = bool(differences(p))
        # After `docker kill`, even with this signal, Docker would not start the container again after a reboot.
        module.run_command(["docker", "exec", p["reload"], "sh", "-c", "kill -HUP 1"], check_rc=True)
    deadline = time.monotonic() + p["wait"]
    while found := differences(p):
        if time.monotonic() > deadline:
            module.fail_json(msg=f"{p['host']}: {'; '.join(found)}")
        time.sleep(POLL_SECONDS)
    module.exit_json(
        changed=changed,
        checks=sum(len(p[each]) for each in ("passwords", "former_passwords", "access_keys", "former_access_keys")),
    )


if __name__ == "__main__":
    main()
