"""The metadata of a file system, with the commands that JuiceFS sends.

A job creates, stats, renames and unlinks a file, in 26 round trips.

The attributes of an inode are a string, and a directory is a hash. Each change watches its keys, reads them one by
one, writes with MULTI and EXEC in one pipeline, and ends with UNWATCH, as go-redis does. Ten clients work in their own
directories, and all count the files and their space in the same two keys.
"""

from __future__ import annotations

import asyncio
import struct
import time
from typing import Any

import hiredis
import uvloop

CLIENTS = 10
FILES_AT_ONCE = 200
"""How many files a directory has before they are removed."""
BLOCK = 4096
LIMIT_SECONDS = 300

Command = tuple[str | bytes | int, ...]


def attributes(parent: int) -> bytes:
    return struct.pack(">QQ55x", parent, time.time_ns())


class Directory:
    """One client, and the directory in which it works."""

    def __init__(self, inode: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._inode = inode
        self._own, self._entries = f"i{inode}", f"d{inode}"
        self._reader, self._writer = reader, writer
        self._parser = hiredis.Reader()

    async def send(self, *commands: Command) -> Any:
        """Send the commands together, and return the last reply."""
        self._writer.write(b"".join(map(hiredis.pack_command, commands)))
        for command in commands:
            while (reply := self._parser.gets()) is False:
                if not (data := await self._reader.read(65536)):
                    raise RuntimeError("the server has closed the connection")
                self._parser.feed(data)
            if isinstance(reply, Exception):
                raise RuntimeError(f"{command[0]!r} failed: {reply}")
        return reply

    async def _commit(self, *commands: Command) -> None:
        replies = await self.send(("multi",), *commands, ("exec",))
        if replies is None or any(isinstance(reply, Exception) for reply in replies):
            raise RuntimeError(f"a transaction without a conflict was answered with {replies}")
        await self.send(("unwatch",))

    async def _expect(self, command: Command, *, exists: bool = True) -> Any:
        reply = await self.send(command)
        if (reply is not None and not (isinstance(reply, list) and None in reply)) != exists:
            raise RuntimeError(f"{command} was answered with {reply!r}")
        return reply

    async def _look_up(self, name: str) -> int:
        return int.from_bytes((await self._expect(("hget", self._entries, name)))[1:])

    async def create(self, name: str, inode: int) -> None:
        await self._expect(("hget", self._entries, name), exists=False)
        await self.send(("watch", self._own, self._entries))
        await self._expect(("get", self._own))
        await self._expect(("hget", self._entries, name), exists=False)
        await self._commit(
            ("set", f"i{inode}", attributes(self._inode)),
            ("set", self._own, attributes(1)),
            ("hset", self._entries, name, struct.pack(">BQ", 1, inode)),
            ("incrby", "usedSpace", BLOCK),
            ("incr", "totalInodes"),
        )

    async def stat(self, name: str) -> None:
        await self._expect(("get", f"i{await self._look_up(name)}"))

    async def rename(self, name: str, new_name: str) -> None:
        await self.stat(name)
        await self.send(("watch", self._own, self._entries, self._own, self._entries))
        inode = await self._look_up(name)
        await self._expect(("hget", self._entries, new_name), exists=False)
        await self.send(("watch", f"i{inode}"))
        await self._expect(("mget", self._own, self._own, f"i{inode}"))
        await self._commit(
            ("hdel", self._entries, name),
            ("set", f"i{inode}", attributes(self._inode)),
            ("hset", self._entries, new_name, struct.pack(">BQ", 1, inode)),
            ("set", self._own, attributes(1)),
        )

    async def unlink(self, name: str) -> None:
        await self.stat(name)
        await self.send(("watch", self._own, self._entries))
        inode = await self._look_up(name)
        await self.send(("watch", f"i{inode}"))
        await self._expect(("mget", self._own, f"i{inode}"))
        await self._commit(
            ("hdel", self._entries, name),
            ("set", self._own, attributes(1)),
            ("zadd", "delfiles", int(time.time()), f"{inode}:0"),
            ("del", f"i{inode}"),
            ("incrby", "usedSpace", -BLOCK),
            ("decr", "totalInodes"),
            ("del", f"x{inode}"),
        )
        if await self.send(("zrem", "delfiles", f"{inode}:0")) != 1:
            raise RuntimeError(f"inode {inode} was not among the deleted files")

    async def work(self, inodes: range) -> None:
        await self.send(("set", self._own, attributes(1)))
        for start in range(0, len(inodes), FILES_AT_ONCE):
            some = inodes[start : start + FILES_AT_ONCE]
            for inode in some:
                await self.create(f"file.{inode}.part", inode)
            for inode in some:
                await self.stat(f"file.{inode}.part")
                await self.rename(f"file.{inode}.part", f"file.{inode}")
            for inode in some:
                await self.unlink(f"file.{inode}")
        await self._expect(("get", self._entries), exists=False)
        await self.send(("del", self._own))


async def _run(address: tuple[str, int], jobs: int) -> None:
    streams = [await asyncio.open_connection(*address) for _ in range(CLIENTS)]
    try:
        directories = [Directory(2 + number, *pair) for number, pair in enumerate(streams)]
        first = await directories[0].send(("incrby", "nextinode", jobs)) - jobs + 2 + CLIENTS
        inodes = range(first, first + jobs)
        async with asyncio.timeout(LIMIT_SECONDS):
            await asyncio.gather(*(one.work(inodes[number::CLIENTS]) for number, one in enumerate(directories)))
        counted = await directories[0].send(("mget", "usedSpace", "totalInodes"))
        if counted != [b"0", b"0"]:
            raise RuntimeError(f"the space and the number of files are {counted}, although all files are removed")
    finally:
        for _, writer in streams:
            writer.close()


def run(address: tuple[str, int], jobs: int) -> None:
    """Do this many jobs. Raises RuntimeError unless each was done once."""
    uvloop.run(_run(address, jobs))
