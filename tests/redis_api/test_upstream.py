"""The connection of a follower's client to the leader, in a cluster of format 1."""

from unittest.mock import Mock

import pytest

from elastickv.redis_api.client.format_1.upstream import Upstream


@pytest.mark.parametrize("commands", [1, 2])
def test_no_part_of_a_refusal_reaches_the_client_wherever_it_is_cut(commands):
    for cut in range(1, 50):
        forwarder = Mock()
        upstream = Upstream(forwarder, "leader")
        upstream.connection_made(Mock())
        upstream.send(b"", [[b"PING"]] * commands, 0, writes=False)
        data = f"+OK\r\n-NOTLEADER {upstream.refusal}\r\n".encode()
        upstream.data_received(data[:cut])
        upstream.data_received(data[cut:])
        assert b"".join(call.args[1] for call in forwarder.replies.call_args_list) == b"+OK\r\n"
        forwarder.upstream_lost.assert_called_once_with(upstream, refused=True)
