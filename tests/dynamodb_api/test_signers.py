"""The fast path for signatures serves the requests of SDKs, and accepts nothing that the general code refuses."""

from collections.abc import Iterator
from contextlib import suppress

import pytest

from elastickv.dynamodb_api.http import signers
from elastickv.dynamodb_api.http.http1 import RequestReader
from elastickv.dynamodb_api.http.signing import Credentials, Verifier
from elastickv.dynamodb_api.model.errors import ApiError
from elastickv.dynamodb_api.model.request import Request
from elastickv.dynamodb_api.model.signature import sign
from tests.dynamodb_api.sdk_requests import NOW_MS, REQUESTS
from tests.kit.fakes.clock import ManualClock

KNOWN = {"AKIAONE": Credentials("one/secret+"), "ASIATWO": Credentials("two", "token")}


def parsed(data: bytes) -> Request:
    (request,) = RequestReader().feed(data)
    return request


def signed(more: dict[str, str], key: str = "AKIAONE") -> bytes:
    headers = {"host": "a", "content-length": "2", "x-amz-date": "20261227T091500Z", **more}
    headers["authorization"] = sign(key, KNOWN[key].secret, headers, b"{}")
    return "\r\n".join(["POST / HTTP/1.1", *map(": ".join, headers.items()), "", "{}"]).encode()


def after(first: bytes) -> Verifier:
    verifier = Verifier(KNOWN, ManualClock(wall_ms=NOW_MS))
    verifier.verify(parsed(first))
    return verifier


def is_fast(verifier: Verifier, data: bytes, now_ms: int = NOW_MS) -> bool:
    return verifier.signers.find(parsed(data), now_ms) is not None


def changed(data: bytes) -> Iterator[bytes]:
    for position in range(len(data)):
        yield data[:position] + bytes([data[position] ^ 1]) + data[position + 1 :]
    for line in data.splitlines(keepends=True)[1:-2]:
        name = line.partition(b":")[0]
        for other in (b"", line * 2, name + b": 1\r\n" + line, line + name + b": 1\r\n", line.replace(b" ", b" \t ")):
            yield data.replace(line, other)
    for start in (b"POST /?a=b HTTP/1.1", b"POST /a HTTP/1.1", b"PUT / HTTP/1.1"):
        yield data.replace(b"POST / HTTP/1.1", start)
    for added in (b"X-Amz-Other: 1", b"X-Amz-Security-Token: token"):
        yield data.replace(b"\r\n\r\n", b"\r\n%b\r\n\r\n" % added)


@pytest.mark.parametrize("sdk", REQUESTS)
def test_the_second_request_of_an_sdk_takes_the_fast_path(sdk: str) -> None:
    first, second = REQUESTS[sdk]
    verifier = after(first)
    assert is_fast(verifier, second)
    assert is_fast(verifier, second.replace(b"\r\n\r\n", b"\r\nX-Forwarded-For: 192.0.2.1\r\n\r\n"))


@pytest.mark.parametrize("sdk", REQUESTS)
def test_the_general_code_accepts_all_that_the_fast_path_accepts(sdk: str) -> None:
    first, second = REQUESTS[sdk]
    verifier = after(first)
    requests = [request for data in changed(second) for request in RequestReader().feed(data)]
    accepted = [one for one in requests if not one.problem and verifier.signers.find(one, NOW_MS)]
    assert 0 < len(accepted) < len(requests) / 2, "only changes of headers that are not signed"
    for request in accepted:
        Verifier(KNOWN, ManualClock(wall_ms=NOW_MS)).verify(request)


def test_the_time_of_each_request_is_checked() -> None:
    verifier = after(signed({}))
    for seconds, valid in ((899, True), (901, False), (-899, True), (-901, False)):
        assert is_fast(verifier, signed({}), NOW_MS + seconds * 1000) is valid
    for time, valid in (("092959", True), ("093001", False), ("090001", True), ("085959", False), ("091460", False)):
        assert is_fast(verifier, signed({"x-amz-date": f"20261227T{time}Z"})) is valid


def test_the_session_token_of_each_request_is_checked() -> None:
    verifier = after(signed({"x-amz-security-token": "token"}, "ASIATWO"))
    assert is_fast(verifier, signed({"x-amz-security-token": "token"}, "ASIATWO"))
    with pytest.raises(ApiError, match="security token"):
        verifier.verify(parsed(signed({"x-amz-security-token": "other"}, "ASIATWO")))


@pytest.mark.parametrize("value", ["a  b", "a\tb", "a\N{NO-BREAK SPACE}b"])
def test_white_space_is_left_to_the_general_code(value: str) -> None:
    verifier = after(signed({"x-100%": "a b"}))
    assert is_fast(verifier, signed({"x-100%": "c d"}))
    assert not is_fast(verifier, signed({"x-100%": value}))


@pytest.mark.parametrize("character", "\x0b\x0c\x1c\x1f")
def test_the_parser_refuses_other_white_space(character: str) -> None:
    assert parsed(signed({"other": f"a{character}b"})).problem == 400


def test_only_a_limited_number_of_valid_signers_is_kept() -> None:
    verifier = after(signed({}))
    with suppress(ApiError):
        verifier.verify(parsed(signed({"other": "a"}).replace(b"{}", b"[]")))
    verifier.verify(parsed(signed({"long" * 300: "a"})))
    (signer,) = verifier.signers.known.values()
    for number in range(signers.MAX_SIGNERS):
        verifier.signers.add(b"%d Signature=%064d" % (number, 0), signer)
    assert len(verifier.signers.known) == signers.MAX_SIGNERS
    assert not is_fast(verifier, signed({}))
