"""Encodes the replies of the model, and compares them with those of a server."""

import re

from tests.kit.documents.texts import Refused

WRONG_TYPE = "WRONGTYPE Operation against a key holding the wrong kind of value"
ANY_ERROR = b"-ERR of the model: "
"""The beginning of all other errors."""


def encode(reply, protocol):
    """A `str` is a simple string, and `bytes` are a bulk string."""
    if isinstance(reply, Refused):
        return f"-{reply}\r\n".encode() if str(reply) == WRONG_TYPE else b"%b%a\r\n" % (ANY_ERROR, str(reply))
    if isinstance(reply, list):
        return b"*%d\r\n" % len(reply) + b"".join(encode(one, protocol) for one in reply)
    if isinstance(reply, float):
        # Redis writes doubles without a needless fraction.
        text = repr(reply).removesuffix(".0").encode()
        return b",%b\r\n" % text if protocol == 3 else encode(text, protocol)
    if isinstance(reply, bytes):
        return b"$%d\r\n%b\r\n" % (len(reply), reply)
    if reply is None:
        return b"_\r\n" if protocol == 3 else b"$-1\r\n"
    return f"{'+' if isinstance(reply, str) else ':'}{reply}\r\n".encode()


def agree(argv, of_server, of_model):
    """Compare encoded replies. Errors may have any text, but a key of another type must give WRONGTYPE."""
    if of_model.startswith(b"-"):
        expected = b"-WRONGTYPE" if of_model.startswith(b"-WRONGTYPE") else b"-"
        return of_server.startswith(expected) and b"internal error" not in of_server
    if argv[0].upper() in (b"JSON.RESP", b"JSON.NUMINCRBY", b"JSON.NUMMULTBY", b"JSON.NUMPOWBY"):
        return _with_equal_doubles(argv, of_server) == _with_equal_doubles(argv, of_model)
    return of_server == of_model


def _with_equal_doubles(argv, reply):
    """A double has several spellings, such as 1e+17 and 100000000000000000. Only JSON.RESP has them in RESP2."""
    mark = rb",|\$[0-9]+\r\n" if argv[0].upper() == b"JSON.RESP" else b","
    double = rb"(?m)^(?=(.))(?:%b)(-?[0-9]+(?:\.[0-9]+)?(?:e[-+]?[0-9]+)?)\r\n" % mark
    return re.sub(double, lambda found: b"%b%r\r\n" % (found[1], float(found[2])), reply)
