"""The exceptions that interrupt a request. Command handlers never catch them."""

from collections.abc import Callable

from elastickv.kv.cold.fetching import Span


class Interruption(BaseException):
    """Ends an attempt that has changed nothing."""


class TooLong(Interruption):
    """The request starts again as a job (`jobs`)."""


class Aborted(BaseException):
    """Unwinds a job. Like Interruption it is not derived from Exception, so that it cannot become the error reply of a
    single command."""


class NotReady(TooLong):
    """The request needs something that the leader is still building. Its job begins when `is_ready` returns True, or
    after a while."""

    def __init__(self, is_ready: Callable[[], bool]) -> None:
        super().__init__()
        self.is_ready = is_ready


class Cold(Interruption):
    """The request needs records that are not in the page cache. It starts again when they are fetched."""

    def __init__(self, wanted: list[bytes | Span]) -> None:
        super().__init__()
        self.wanted = wanted
