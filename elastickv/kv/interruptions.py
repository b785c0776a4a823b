"""What ends a request halfway. Handlers never catch these."""


class TooLong(BaseException):
    """Interrupts a request that is executed at once and has changed nothing. It starts again as a job (`kv.jobs`)."""


class Aborted(BaseException):
    """Unwinds a job. Like TooLong it is no Exception, so that it cannot become the error reply of a single command."""
