"""The exceptions that interrupt a request. Command handlers never catch them."""

from collections.abc import Callable

from elastickv.kv.cold.fetching import Span


class TooLong(BaseException):
    """Interrupts a request that is executed at once and has changed nothing. It starts again as a job (`jobs`)."""


class Aborted(BaseException):
    """Unwinds a job. Like TooLong it is not derived from Exception, so that it cannot become the error reply of a
    single command."""


class NotReady(TooLong):
    """The request needs something that the leader is still building. Its job begins when `is_ready` returns True, or
    after a while."""

    def __init__(self, is_ready: Callable[[], bool]) -> None:
        super().__init__()
        self.is_ready = is_ready


class Cold(TooLong):
    """The request needs records that are not in the page cache. It starts again when they are fetched."""

    def __init__(self, wanted: list[bytes | Span]) -> None:
        super().__init__()
        self.wanted = wanted
