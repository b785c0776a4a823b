#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_archive_info
short_description: List the clusters that have data in an archive
description:
  - Reads only the names and times of the files, so it needs neither Docker, the image nor the password.
  - For an archive in object storage, the host needs botocore.
options:
  location:
    description: A directory, C(s3:https://HOST/BUCKET/PREFIX) or C(s3://BUCKET/PREFIX).
    type: str
    required: true
  environment:
    description: The variables of AWS, such as C(AWS_ACCESS_KEY_ID).
    type: dict
    default: {}
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Look into the archive
  elastickv.cluster.elastickv_archive_info:
    location: "{{ elastickv_backup_archive_path }}"
    environment: "{{ elastickv_backup_environment }}"
  register: archive
"""

RETURN = r"""
clusters:
  description: For the ID of each cluster that has a backup in the archive, when it last wrote there, in Unix seconds.
  type: dict
  returned: always
deleted:
  description: When the key of the archive was deleted from a bucket with versioning, in Unix seconds; otherwise 0.
  type: float
  returned: always
error:
  description: Why the archive cannot be read, or why it is unknown whether the archive was deleted; otherwise empty.
  type: str
  returned: always
"""

import os
import re
from collections.abc import Iterator
from glob import escape, glob
from http import HTTPStatus
from typing import Any

from ansible.module_utils.basic import AnsibleModule

SECRETS = ("AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN")


def in_directory(path: str) -> dict[str, float]:
    found: dict[str, float] = {}
    for name in os.listdir(path) if os.path.exists(path) else ():
        timeline = escape(os.path.join(path, name))
        if re.fullmatch(r"[0-9a-f]{32}(\.\d+)?", name) and glob(f"{timeline}/*.backup"):
            found[name[:32]] = max(found.get(name[:32], 0), *map(os.path.getmtime, glob(f"{timeline}/*[0-9].*")))
    return found


def parse(location: str) -> tuple[str, str, str]:
    """Return the endpoint, the bucket and the prefix, like `elastickv.tools.object_storage.s3.Location`."""
    text = location.strip()[3:]
    scheme, slashes, rest = text.partition("//") if re.match(r"(\w+:)?//", text) else ("", "", text)
    first, *names = [name for name in rest.split("/") if name] or [""]
    if slashes and not scheme and ":" not in first and not first.endswith(".amazonaws.com"):
        host, names = "", [first, *names]
    else:
        host = "" if first == "s3.amazonaws.com" else first
    if not names or not names[0] or "@" in host:
        raise ValueError("write s3:https://HOST[:PORT]/BUCKET/PREFIX, or s3://BUCKET/PREFIX for AWS")
    return host and f"{scheme.lower() or 'https:'}//{host}", names[0], "".join(f"{name}/" for name in names[1:])


class Bucket:
    def __init__(self, location: str, variables: dict[str, str]) -> None:
        import botocore.session
        from botocore.config import Config

        endpoint, self.name, self.prefix = parse(location)
        os.environ.update({name: value for name, value in variables.items() if name.startswith("AWS_")})
        in_host = re.search(r"//s3[.-](?:dualstack\.)?([a-z]+-[a-z-]+-\d+)\.", endpoint)
        region = variables.get("AWS_REGION") or (in_host and in_host[1]) or variables.get("AWS_DEFAULT_REGION")
        self.client = botocore.session.Session().create_client(
            "s3",
            region or "us-east-1",
            endpoint_url=endpoint or variables.get("AWS_ENDPOINT_URL") or None,
            verify=variables.get("AWS_CA_BUNDLE") or variables.get("RESTIC_CACERT") or None,
            # Like the archiver, this uses no proxy.
            config=Config(connect_timeout=5, read_timeout=10, retries={"max_attempts": 1}, proxies={}),
        )

    def listed(self, folder: str, kind: str = "Contents", **options: str) -> Iterator[Any]:
        for page in self.client.get_paginator("list_objects_v2").paginate(Bucket=self.name, Prefix=folder, **options):
            yield from page.get(kind, ())

    def folders(self, folder: str) -> list[str]:
        return [entry["Prefix"] for entry in self.listed(folder, "CommonPrefixes", Delimiter="/")]

    def clusters(self) -> dict[str, float]:
        found = {}
        for cluster in self.folders(f"{self.prefix}clusters/"):
            if written := max(map(self.last_write, self.folders(cluster)), default=0):
                found[cluster.split("/")[-2]] = written
        return found

    def last_write(self, timeline: str) -> float:
        """Return 0 if the timeline has no backup."""
        if not (backups := list(self.listed(f"{timeline}backups/"))):
            return 0
        # Before these entries, a bucket with versioning has a delete marker for each second.
        merged = max((entry["Key"].rpartition("/")[2][:16] for entry in self.listed(f"{timeline}merged/")), default="0")
        entries = self.listed(f"{timeline}entries/", StartAfter=f"{timeline}entries/{merged}")
        return float(max(entry["LastModified"].timestamp() for entry in (*backups, *entries)))

    def deletion(self) -> dict[str, Any]:
        """Return the result `deleted`, or the result `error` if the bucket does not tell."""
        from botocore.exceptions import ClientError

        key = f"{self.prefix}key.age"
        try:
            versions = self.client.list_object_versions(Bucket=self.name, Prefix=key)
        except ClientError as error:
            status = error.response["ResponseMetadata"]["HTTPStatusCode"]
            if status not in (HTTPStatus.FORBIDDEN, HTTPStatus.NOT_IMPLEMENTED):
                raise
            if status == HTTPStatus.NOT_IMPLEMENTED or any(entry["Key"] == key for entry in self.listed(key)):
                return {"deleted": 0}  # the server keeps no versions, or the key is still there
            return {
                "error": f"the access key needs s3:ListBucketVersions to tell an empty from a deleted archive: {error}"
            }
        markers = [
            marker["LastModified"].timestamp() for marker in versions.get("DeleteMarkers", ()) if marker["IsLatest"]
        ]
        return {"deleted": float(max(markers, default=0))}


def in_bucket(location: str, variables: dict[str, str]) -> dict[str, Any]:
    try:
        from botocore.exceptions import BotoCoreError, ClientError
    except ImportError:
        return {"error": "the host lacks the package python3-botocore"}
    try:
        bucket = Bucket(location, variables)
        return {"clusters": bucket.clusters(), **bucket.deletion()}
    except ClientError as error:
        # restic creates a bucket that it shares with the archive.
        return {} if error.response.get("Error", {}).get("Code") == "NoSuchBucket" else {"error": str(error)}
    except BotoCoreError as error:
        return {"error": str(error).splitlines()[0]}


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "location": {"type": "str", "required": True},
            "environment": {"type": "dict", "default": {}, "no_log": True},
        },
        supports_check_mode=True,
    )
    location = module.params["location"].strip()
    variables = {str(name): str(value).strip() for name, value in module.params["environment"].items()}
    # Ansible would also hide values such as "true" or a region in the result.
    module.no_log_values = {variables[name] for name in SECRETS if variables.get(name)}
    try:
        is_bucket = location.lower().startswith("s3:")
        found = in_bucket(location, variables) if is_bucket else {"clusters": in_directory(location)}
    except (OSError, ValueError) as error:
        found = {"error": str(error)}
    module.params["environment"] = {}  # Ansible returns the parameters, too
    module.exit_json(changed=False, **{"clusters": {}, "deleted": 0, "error": "", **found})


if __name__ == "__main__":
    main()
