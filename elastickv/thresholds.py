"""Every size, count and duration that selects another path through the code, without changing any result.

Nodes always use the defaults. The simulation draws each value from its seed, between `least` and the default, so that
a value of 20 bytes takes the path of one of 20 MB. Therefore read `THRESHOLDS` where the value is needed, and do not
copy it into a constant.
"""

from dataclasses import dataclass, field
from typing import Any, Final


def _threshold(default: int, *, least: int) -> Any:
    return field(default=default, metadata={"least": least})


@dataclass
class Thresholds:
    # executing requests

    slice_ns: int = _threshold(4_000_000, least=0)
    """How long a job, or the commands of one client, may run before the other work of the node continues."""
    steps_between_pauses: int = _threshold(64, least=1)
    """After so many reads and writes, a job checks whether its slice is over."""
    few_commands: int = _threshold(100, least=0)
    """A transaction with more commands, or with more arguments in one of them, is a job."""
    gather_ns: int = _threshold(250_000, least=0)
    """How long replies may wait for those to other clients, so that they are sent together."""
    many_elements: int = _threshold(4096, least=0)
    """A command that handles more elements is a job."""

    # storing and replicating data


THRESHOLDS: Final = Thresholds()
