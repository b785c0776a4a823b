"""Clients that send one request after the other, without a pause."""

from __future__ import annotations

import asyncio

from elastickv.redis_api.codecs.resp import encode_command
from tests.kit.clients.resp import ErrorLine, decode, words
from tests.kit.sim.server.replies import ReplyEnd
from tests.kit.sim.violation import expect

STYLES = ("single", "pipeline", "transaction", "transaction", "script")
SERVED_SECONDS = 20.0
"""Each request is answered in this time, which includes an election and a timeout."""
SCRIPT = """
local at = 1
while at <= #ARGV do
    local count = tonumber(ARGV[at])
    redis.call(unpack(ARGV, at + 1, at + count))
    at = at + count + 1
end
"""


class Client(asyncio.Protocol):
    def __init__(self, cluster, style="pipeline"):
        self._cluster = cluster
        self.style = style
        self._transport = None
        self._input, self._reply_end = b"", ReplyEnd()
        self._replies, self._expected = [], 0
        self._done = None

    async def send(self, commands):
        """Send the commands in the client's style. Return the texts of the errors."""
        if self.style == "transaction":
            commands = [["MULTI"], *commands, ["EXEC"]]
        elif self.style == "script":
            commands = [["EVAL", SCRIPT, 0, *(word for command in commands for word in (len(command), *command))]]
        replies = await self.ask(*commands)
        if self.style == "transaction" and isinstance(replies[-1], list):
            replies = replies[-1]
        return [reply.text for reply in replies if isinstance(reply, ErrorLine)]

    async def ask(self, *commands):
        """Return the replies to a pipeline. After a lost connection, it is sent again to another node."""
        cluster = self._cluster
        try:
            async with asyncio.timeout(SERVED_SECONDS):
                while not await self._try(commands):  # noqa: ASYNC110  # no event says that a node is back
                    await asyncio.sleep(0.05)
        except TimeoutError:
            expect(False, f"a client ({self.style}) is not served: {str(commands[0])[:80]}")
        cluster.replied(len(commands))
        return self._replies

    async def _try(self, commands):
        cluster = self._cluster
        if self._transport is None:
            self._input, self._reply_end = b"", ReplyEnd()
            self._transport = cluster.streams.connect(cluster.client_loop, self, cluster.running_node().redis_port)
            if self._transport is None:
                return False
        self._replies, self._expected = [], len(commands)
        self._done = cluster.client_loop.create_future()
        self._transport.write(b"".join(encode_command(words(*command)) for command in commands))
        return await self._done

    def data_received(self, data):
        self._input += data
        while end := self._reply_end.find_in(self._input):
            reply, self._input = self._input[:end], self._input[end:]
            self._replies.append(decode(reply))
        if len(self._replies) == self._expected and not self._done.done():
            self._done.set_result(True)

    def connection_lost(self, error):
        self._transport = None
        if self._done is not None and not self._done.done():
            self._done.set_result(False)
