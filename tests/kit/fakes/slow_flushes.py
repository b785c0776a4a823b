"""A state whose disk is as slow as a test wants."""

from math import inf

from tests.kit.eventually import eventually


class SlowFlushes:
    """Lets the flusher of a group make only the commits that the test allows, until the end of a `with` block."""

    def __init__(self, node):
        self.commits = 0.0
        self._flushing = node.group.flushing
        self._flushing._fetch_pages = self._wait

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.commits = inf

    async def allow_one(self):
        before, self.commits = self._flushing.commits, 1
        await eventually(lambda: self._flushing.commits > before)

    async def _wait(self, _):
        await eventually(lambda: self.commits > 0, timeout=120)
        self.commits -= 1
