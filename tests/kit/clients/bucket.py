"""Prepares the bucket of the scenario `disaster`, and empties it. The access keys are in the environment.

python -m tests.kit.clients.bucket URL BUCKET create|empty
"""

import os
import sys

import botocore.session
from botocore.exceptions import ClientError

from tests.kit.object_storage import lock_objects


def empty(client, bucket):
    """Delete all objects. No version may go."""
    pages = list(client.get_paginator("list_object_versions").paginate(Bucket=bucket))
    versions = [one for page in pages for one in page.get("Versions", ())]
    for one in (one for one in versions if one["IsLatest"]):
        try:
            client.delete_object(Bucket=bucket, Key=one["Key"], VersionId=one["VersionId"])
        except ClientError:
            client.delete_object(Bucket=bucket, Key=one["Key"])
        else:
            sys.exit(f"a version of {one['Key']} could be deleted")
    assert versions
    assert not client.list_objects_v2(Bucket=bucket).get("Contents")


def main(url, bucket, action):
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    client = botocore.session.Session().create_client("s3", "us-east-1", endpoint_url=url)
    if action == "create":
        lock_objects(client, bucket)
    else:
        empty(client, bucket)


if __name__ == "__main__":
    main(*sys.argv[1:])
