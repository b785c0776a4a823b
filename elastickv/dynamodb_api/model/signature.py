"""Signature Version 4 of AWS. With it, clients of the DynamoDB API prove that they know the secret of an access key.

`sign` is for the requests that this program sends itself. `dynamodb_api.http.signing` checks those of all clients.
"""

from __future__ import annotations

import hmac
from collections.abc import Mapping
from hashlib import sha256
from typing import Final

ALGORITHM: Final = "AWS4-HMAC-SHA256"
TERMINATOR: Final = "aws4_request"


def signing_key(secret: str, day: str, region: str, service: str) -> bytes:
    """Derive the key that is valid for one day, such as 20260131, and one region."""
    key = f"AWS4{secret}".encode()
    for part in (day, region, service, TERMINATOR):
        key = hmac.digest(key, part.encode(), "sha256")
    return key


def sign(key_id: str, secret: str, headers: Mapping[str, str], body: bytes) -> str:
    """Return the header Authorization for a POST request to / with these headers, which include x-amz-date. All of them
    are signed."""
    date = headers["x-amz-date"]
    day, region, service = date[:8], "us-east-1", "dynamodb"
    names = ";".join(sorted(headers))
    lines = "".join(f"{name}:{value}\n" for name, value in sorted(headers.items()))
    canonical = f"POST\n/\n\n{lines}\n{names}\n{sha256(body).hexdigest()}"
    scope = f"{day}/{region}/{service}/{TERMINATOR}"
    to_sign = f"{ALGORITHM}\n{date}\n{scope}\n{sha256(canonical.encode()).hexdigest()}"
    signature = hmac.digest(signing_key(secret, day, region, service), to_sign.encode(), "sha256").hex()
    return f"{ALGORITHM} Credential={key_id}/{scope}, SignedHeaders={names}, Signature={signature}"
