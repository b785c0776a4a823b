"""Requests are parsed in the same way however they arrive."""

import pytest

from elastickv.dynamodb_api.http.http1 import MAX_HEADERS, RequestReader
from elastickv.dynamodb_api.model.request import Request
from tests.dynamodb_api.sdk_requests import REQUESTS

BOTO3 = REQUESTS["boto3"][0]
HOST = b"Host: 127.0.0.1:38471"


@pytest.mark.parametrize("sdk", REQUESTS)
def test_requests_of_sdks_arrive_in_one_or_two_pieces(sdk: str) -> None:
    data = REQUESTS[sdk][0]
    head, end, body = data.partition(b"\r\n\r\n")
    reader = RequestReader()
    whole, pieces = reader.feed(data) + reader.feed(head + end) + reader.feed(body)
    for request in (whole, pieces):
        assert (request.head, request.encoded_body, request.keep_alive) == (head + end, body, True)
        assert (request.target, request.region) == (b"DynamoDB_20120810.PutItem", "eu-west-1")
    assert Request(whole.head).header_list == whole.header_list, "the leader sees the same headers"


def test_spaces_after_the_value_of_a_header_are_removed() -> None:
    (request,) = RequestReader().feed(BOTO3.replace(HOST, b"Host: a  "))
    assert request.headers[b"host"] == b"a"


@pytest.mark.parametrize(("more", "problem"), [(0, 0), (1, 431)])
def test_the_number_of_headers_is_limited(more: int, problem: int) -> None:
    others = 9
    data = BOTO3.replace(HOST, b"\r\n".join([HOST] * (MAX_HEADERS - others + more)))
    assert [one.problem for one in RequestReader().feed(data)] == [problem]


def test_data_after_an_invalid_request_is_ignored() -> None:
    reader = RequestReader()
    assert [one.problem for one in reader.feed(b"\x00" + BOTO3)] == [400]
    assert not reader.feed(BOTO3)
