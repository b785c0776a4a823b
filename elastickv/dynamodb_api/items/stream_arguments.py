"""The parameters of operations on streams: ARNs, shard iterators and sequence numbers.

A shard iterator contains the stream, the position, and the time of its creation, because it is valid for 15 minutes.
Servers do not store iterators, so all nodes accept them.
"""

from __future__ import annotations

import re
from base64 import urlsafe_b64decode, urlsafe_b64encode
from struct import Struct
from struct import error as StructError
from typing import Final

from elastickv.dynamodb_api.model.errors import (
    ExpiredIteratorException,
    ResourceNotFoundException,
    ValidationException,
)
from elastickv.dynamodb_api.model.kinds import String
from elastickv.dynamodb_api.model.registry import Call
from elastickv.dynamodb_api.tables.arns import stream_arn
from elastickv.dynamodb_api.tables.streams import Stream, find_stream

STREAM_ARN: Final = String(min=37, max=1024)
SHARD_ID: Final = String(min=28, max=65)
SEQUENCE_NUMBER: Final = String(min=21, max=40)
ITERATOR_MS: Final = 15 * 60 * 1000

_ARN: Final = re.compile(r"arn:aws[a-z-]*:dynamodb:([^:]+):(\d+):table/([a-zA-Z0-9_.-]{3,255})/stream/([0-9T:.-]+)")
_ITERATOR: Final = Struct(">QQ")
_DIGITS: Final = 21


def _offset(stream: Stream) -> int:
    """Return the offset that is added to the stream's sequence numbers, so that they have no leading zeros, as in AWS.

    A client that keeps a number as an integer would drop the zeros, and its SDK would then refuse the number as too
    short.
    """
    return (stream.leading_digit or 0) * 10**20


def sequence_number(stream: Stream, stamp: int) -> str:
    """Format a sequence number. All of them have the same length, so that the texts are in the right order."""
    return f"{_offset(stream) + stamp:0{_DIGITS}d}"


def parse_sequence_number(stream: Stream, text: str) -> int:
    if not (text.isascii() and text.isdigit()):
        raise ValidationException(f"Invalid SequenceNumber: {text}")
    return min(max(int(text) - _offset(stream), 0), (1 << 64) - 2)  # the next number must fit into an iterator, too


def parse_stream_arn(arn: str) -> tuple[str, str, str]:
    """Return (region, table, label)."""
    parts = _ARN.fullmatch(arn)
    if parts is None:
        raise ValidationException(f"Invalid StreamArn: {arn}")
    return parts[1], parts[3], parts[4]


def stream_of(call: Call, arn: str) -> Stream:
    """Return the stream with this ARN. Raises ResourceNotFoundException when it does not exist."""
    _, table, label = parse_stream_arn(arn)
    found = find_stream(call.view, table, label)
    if found is None:
        raise ResourceNotFoundException(f"Requested resource not found: Stream: {arn} not found")
    return found


def make_iterator(call: Call, stream: Stream, position: int) -> str:
    token = urlsafe_b64encode(_ITERATOR.pack(position, call.view.steady_ms)).decode()
    return f"{stream_arn(call.region, stream.table, stream.label)}|1|{token}"


def parse_iterator(call: Call, iterator: str) -> tuple[Stream, int]:
    """Return the stream and the position of a shard iterator."""
    arn, _, rest = iterator.partition("|1|")
    try:
        _, table, label = parse_stream_arn(arn)
        position, issued_ms = _ITERATOR.unpack(urlsafe_b64decode(rest))
    except (ValidationException, StructError, ValueError):
        raise ValidationException("Invalid ShardIterator") from None
    if call.view.steady_ms - issued_ms > ITERATOR_MS:
        raise ExpiredIteratorException("The shard iterator has expired: it was created more than 15 minutes ago")
    found = find_stream(call.view, table, label)
    if found is None:
        raise ResourceNotFoundException("Requested resource not found: the iterator's stream does not exist any more")
    return found, position
