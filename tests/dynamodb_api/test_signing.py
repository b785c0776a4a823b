"""Signatures (SigV4) of botocore are accepted, and changed requests are refused."""

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from botocore.auth import SigV4Auth, SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from botocore.exceptions import ClientError

from elastickv.clock import SystemClock
from elastickv.config import Address, DynamoSettings
from elastickv.dynamodb_api.http.dispatch import Exchange, Router
from elastickv.dynamodb_api.http.signing import Credentials as Known
from elastickv.dynamodb_api.http.signing import CredentialsError, Verifier, read_credentials
from elastickv.dynamodb_api.model.errors import ApiError
from elastickv.dynamodb_api.model.request import Request
from elastickv.dynamodb_api.operations import OPERATIONS
from tests.dynamodb_api.damage import damaged_texts
from tests.kit.clients.dynamo_client import post, read_all
from tests.kit.clusters.dynamo_node import DynamoNode, running_node
from tests.kit.fakes.clock import ManualClock
from tests.kit.fakes.store import FakeStore

KNOWN = {"AKIAONE": Known("one/secret+"), "ASIATWO": Known("two", "token")}
TARGET = "DynamoDB_20120810.ListTables"


def signed(
    *,
    key: str = "AKIAONE",
    secret: str = "one/secret+",
    token: str | None = None,
    service: str = "dynamodb",
    region: str = "us-east-1",
    url: str = "http://localhost:8000/",
    body: bytes = b"{}",
    query: bool = False,
    leave_out: str = "",
) -> Request:
    headers = {"X-Amz-Target": TARGET, "Content-Type": "application/x-amz-json-1.0", "Host": "localhost:8000"}
    unsigned = {name: headers.pop(name) for name in [leave_out] if name}
    outgoing = AWSRequest("POST", url, headers, body)
    (SigV4QueryAuth if query else SigV4Auth)(Credentials(key, secret, token), service, region).add_auth(outgoing)
    request = Request()
    request.method = b"POST"
    request.url = outgoing.prepare().url.removeprefix("http://localhost:8000").encode()
    request.encoded_body = body
    for name, value in {**outgoing.headers, **unsigned}.items():
        set_header(request, name, value)
    return request


def set_header(request: Request, name: str, value: str) -> None:
    request.signer = b""  # as in each request that a client sends
    key = name.lower().encode()
    others = [pair for pair in request.header_list if pair[0].lower() != key]
    request.set_headers([*others, (name.encode(), value.encode())])


def refused_with(request: Request) -> tuple[str, str]:
    with pytest.raises(ApiError) as caught:
        Verifier(KNOWN, SystemClock()).verify(request)
    return caught.value.code, caught.value.message


def test_a_signature_is_not_checked_again_by_a_node_with_the_same_credentials() -> None:
    request = signed()
    Verifier(KNOWN, SystemClock()).verify(request)
    request.encoded_body = b"a check would notice this"
    assert Verifier(dict(KNOWN), SystemClock()).verify(request) is None
    for other, code in (({"AKIAONE": Known("new")}, "InvalidSignatureException"), ({}, "UnrecognizedClientException")):
        with pytest.raises(ApiError) as caught:
            Verifier(other, SystemClock()).verify(request)
        assert caught.value.code == code


def test_damaged_signatures_are_errors_of_the_client() -> None:
    def requests() -> Iterator[Request]:
        for name in ("Authorization", "X-Amz-Date"):
            request = signed()
            for value in damaged_texts(request.headers[name.lower().encode()].decode()):
                set_header(request, name, value)
                yield request
        request = signed(query=True, body=b"")
        for url in damaged_texts(request.url.decode()):
            request.url = url.encode()
            yield request

    router = Router(OPERATIONS, Verifier(KNOWN, SystemClock()).verify)
    for request in requests():
        exchange = Exchange(request)
        assert router.find(exchange) is not None or exchange.response.startswith(b"HTTP/1.1 400 ")


@pytest.mark.parametrize("region", ["us-east-1", "eu-central-1", "mars-north-7"])
def test_signatures_of_botocore_are_accepted_for_every_region(region: str) -> None:
    verifier = Verifier(KNOWN, SystemClock())
    for _ in range(2):
        verifier.verify(signed(region=region))
    verifier.verify(signed(region=region, query=True, body=b""))  # botocore would add the body to the query
    verifier.verify(signed(key="ASIATWO", secret="two", token="token", region=region))
    verifier.verify(signed(url="http://localhost:8000/a%20b/c?x=1&y=%C3%A9&a="))


def test_a_changed_body_is_refused() -> None:
    request = signed()
    request.encoded_body = b"{ }"
    code, message = refused_with(request)
    assert code == "InvalidSignatureException"
    assert message.startswith(
        "The request signature we calculated does not match the signature you provided. Check your AWS Secret Access "
        "Key and signing method. Consult the service documentation for details.\n\nThe Canonical String for this "
        "request should have been\n'POST\n/\n\n"
    )
    assert "\n\nThe String-to-Sign should have been\n'AWS4-HMAC-SHA256\n" in message
    assert "one/secret" not in message


def test_a_changed_signed_header_is_refused() -> None:
    request = signed()
    set_header(request, "X-Something", "else")
    Verifier(KNOWN, SystemClock()).verify(request)
    set_header(request, "X-Amz-Target", "DynamoDB_20120810.DeleteTable")
    assert refused_with(request)[0] == "InvalidSignatureException"


@pytest.mark.parametrize("query", [False, True])
def test_the_operation_must_be_signed(query: bool) -> None:
    """Otherwise an attacker who has seen a GetItem could send it again as a DeleteItem."""
    request = signed(query=query, leave_out="X-Amz-Target", body=b"")
    assert refused_with(request) == (
        "InvalidSignatureException",
        "'X-Amz-Target' must be a 'SignedHeader' in the AWS Authorization.",
    )


def test_a_header_that_is_listed_several_times_is_used_once() -> None:
    """Otherwise an attacker who knows an access key, but not its secret, could create a text of 500 MB with 60 KB of
    headers."""
    request = signed()
    set_header(request, "X-Long", "x" * 10_000)
    authorization = request.headers[b"authorization"].decode()
    set_header(request, "Authorization", authorization.replace(";host", ";host" + ";x-long" * 100))
    code, message = refused_with(request)
    assert code == "InvalidSignatureException"
    assert message.startswith("The request signature we calculated does not match")
    assert message.count("x" * 10_000) == 1


def test_unknown_keys_and_wrong_secrets_and_tokens() -> None:
    invalid = "The security token included in the request is invalid"
    assert refused_with(signed(key="AKIANOBODY")) == ("UnrecognizedClientException", f"{invalid}.")
    assert refused_with(signed(secret="wrong"))[0] == "InvalidSignatureException"
    assert refused_with(signed(key="ASIATWO", secret="two", token="other")) == ("UnrecognizedClientException", invalid)
    assert refused_with(signed(key="ASIATWO", secret="two")) == ("UnrecognizedClientException", invalid)
    assert refused_with(signed(token="unasked")) == ("UnrecognizedClientException", invalid)


def test_requests_without_a_signature() -> None:
    request = signed()
    for header in (b"", b"Basic dXNlcjpwYXNz"):
        request.headers[b"authorization"] = header
        assert refused_with(request) == (
            "MissingAuthenticationTokenException",
            "Request is missing Authentication Token",
        )


def test_requests_with_two_signatures() -> None:
    request = signed()
    request.url = b"/?X-Amz-Algorithm=AWS4-HMAC-SHA256"
    assert refused_with(request) == (
        "InvalidSignatureException",
        "Found both 'X-Amz-Algorithm' as a query-string param and 'Authorization' as HTTP header.",
    )


def test_all_missing_parts_are_reported() -> None:
    request = signed()
    request.headers[b"authorization"] = b"AWS4-HMAC-SHA256 Credential=a"
    del request.headers[b"x-amz-date"]
    assert refused_with(request) == (
        "IncompleteSignatureException",
        "Authorization header requires 'Signature' parameter. Authorization header requires 'SignedHeaders' parameter. "
        "Authorization header requires existence of either a 'X-Amz-Date' or a 'Date' header. "
        "Authorization=AWS4-HMAC-SHA256 Credential=a",
    )
    request = Request()
    request.url = b"/?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=a&X-Amz-Date=b"
    assert refused_with(request) == (
        "IncompleteSignatureException",
        "AWS query-string parameters must include 'X-Amz-Signature'. "
        "AWS query-string parameters must include 'X-Amz-SignedHeaders'. Re-examine the query-string parameters.",
    )


def test_a_pair_without_equal_sign() -> None:
    request = signed()
    request.headers[b"authorization"] = b"AWS4-HMAC-SHA256 Signature=b,    Credential,    SignedHeaders"
    code, message = refused_with(request)
    assert code == "IncompleteSignatureException"
    assert message.startswith("'Credential' not a valid key=value pair (missing equal-sign) in Authorization header: '")


def change_authorization(request: Request, old: str, new: str) -> Request:
    header = request.headers[b"authorization"].replace(old.encode(), new.encode())
    assert header != request.headers[b"authorization"]
    request.headers[b"authorization"] = header
    return request


def test_scope_and_algorithm() -> None:
    assert refused_with(change_authorization(signed(), "AWS4-HMAC-SHA256", "AWS4-HMAC-SHA25")) == (
        "IncompleteSignatureException",
        "Unsupported AWS 'algorithm': 'AWS4-HMAC-SHA25' (only AWS4-HMAC-SHA256 for now). ",
    )
    assert refused_with(change_authorization(signed(), "/us-east-1/dynamodb", "/us-east-1"))[1].startswith(
        "Credential must have exactly 5 slash-delimited elements, e.g. keyid/date/region/service/term, got 'AKIAONE/"
    )
    assert refused_with(signed(service="s3")) == (
        "InvalidSignatureException",
        "Credential should be scoped to correct service: 'dynamodb'.",
    )
    assert refused_with(change_authorization(signed(), "aws4_request", "e")) == (
        "InvalidSignatureException",
        "Credential should be scoped with a valid terminator: 'aws4_request', not 'e'.",
    )
    today = datetime.now(UTC).strftime("%Y%m%d")
    assert refused_with(change_authorization(signed(), f"AKIAONE/{today}", "AKIAONE/20200101"))[1].startswith(
        "Date in Credential scope does not match YYYYMMDD from ISO-8601 version of date from HTTP: '20200101' != "
    )
    assert refused_with(change_authorization(signed(), "host;", "")) == (
        "InvalidSignatureException",
        "'Host' must be a 'SignedHeader' in the AWS Authorization.",
    )


def test_the_date_must_be_within_15_minutes() -> None:
    request = signed()
    set_header(request, "X-Amz-Date", "201")
    assert refused_with(request) == (
        "IncompleteSignatureException",
        "Date must be in ISO-8601 'basic format'. Got '201'. See http://en.wikipedia.org/wiki/ISO_8601",
    )
    for minutes, words in ((-16, "Signature expired: "), (16, "Signature not yet current: ")):
        moment = (datetime.now(UTC) + timedelta(minutes=minutes)).strftime("%Y%m%dT%H%M%SZ")
        set_header(request, "X-Amz-Date", moment)
        code, message = refused_with(request)
        assert code == "InvalidSignatureException"
        assert message.startswith(words + moment)
        assert message.endswith(" 15 min.)")


# the file


def test_the_credentials_file(tmp_path: Path) -> None:
    file = tmp_path / "credentials"
    file.write_text("# ours\nAKIAONE one/secret+\n\n  ASIATWO two token\n")
    assert read_credentials(file) == KNOWN


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("", "contains no credentials"),
        ("AKIAONE\n", "line 1 "),
        ("AKIAONE a b c\n", "line 1 "),
        ("AKIAONE hush\nAKIAONE hush\n", "line 2 "),
    ],
)
def test_invalid_credentials_files(tmp_path: Path, text: str, words: str) -> None:
    file = tmp_path / "credentials"
    file.write_text(text)
    with pytest.raises(CredentialsError, match=words) as caught:
        read_credentials(file)
    assert "hush" not in str(caught.value)
    with pytest.raises(CredentialsError, match="cannot be read"):
        read_credentials(tmp_path / "missing")


# the node


@pytest.fixture
def signed_node(tmp_path: Path) -> Iterator[DynamoNode]:
    file = tmp_path / "credentials"
    file.write_text("AKIAONE one/secret+\n")
    settings = DynamoSettings(address=Address("127.0.0.1", 0), credentials_file=file)
    with running_node(settings=settings, store=FakeStore(ManualClock(wall_ms=SystemClock().wall_ms()))) as node:
        yield node


def test_boto3_with_valid_and_invalid_credentials(signed_node: DynamoNode) -> None:
    friend: Any = signed_node.client(aws_access_key_id="AKIAONE", aws_secret_access_key="one/secret+")
    assert friend.list_tables()["TableNames"] == []
    for options, code in (
        ({"aws_access_key_id": "AKIAONE", "aws_secret_access_key": "wrong"}, "InvalidSignatureException"),
        ({"aws_access_key_id": "AKIATWO", "aws_secret_access_key": "x"}, "UnrecognizedClientException"),
    ):
        stranger: Any = signed_node.client(**options)
        with pytest.raises(ClientError) as caught:
            stranger.list_tables()
        assert caught.value.response["Error"]["Code"] == code
    assert signed_node.call("ListTables", {})[1]["__type"].endswith("#MissingAuthenticationTokenException")


def test_the_health_check_needs_no_signature(signed_node: DynamoNode) -> None:
    with signed_node.connect() as connection:
        connection.sendall(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n")
        assert b"healthy" in connection.recv(1 << 16)


@pytest.mark.parametrize("headers", ["", "Content-Encoding: gzip\r\n"])
def test_the_signature_is_checked_before_the_body_is_parsed(
    signed_node: DynamoNode, headers: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    looked: list[object] = []
    monkeypatch.setattr("elastickv.dynamodb_api.http.dispatch.decompress", lambda *body: looked.append(body))
    monkeypatch.setattr("elastickv.dynamodb_api.http.dispatch.orjson.loads", looked.append)
    with signed_node.connect() as connection:
        connection.sendall(post(b"{", target=TARGET, headers=headers, close=True))
        assert b"MissingAuthenticationTokenException" in read_all(connection)
    assert not looked
