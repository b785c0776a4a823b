"""The states that a node's copy of a group can be in. Only the methods of `Replica` change them."""

from enum import Enum, auto


class Phase(Enum):
    """What the group is doing.

    RUNNING  --pause-->  INSTALLING  --resume-->  RUNNING
       | stop               | stop
    STOPPING <--resume-- STOPPING_DURING_INSTALLATION
    """

    RUNNING = auto()
    """The Raft core gets all messages, and all its work is done."""
    INSTALLING = auto()
    """A snapshot is replacing the state, so the engine may be closed. The Raft core only answers heartbeats. Its other
    work waits."""
    STOPPING_DURING_INSTALLATION = auto()
    """The node must stop, but first completes the installation of a snapshot."""
    STOPPING = auto()
    """The node takes no more messages, flushes its state and closes its files."""


class Condition(Enum):
    """What the data of this node are good for. In each condition but SOUND, nothing may read the data of clients.

    A snapshot from the leader leads back to SOUND, except from UNCERTAIN."""

    SOUND = auto()
    """The state and the log together have everything that this node has applied."""
    DELETED = auto()
    """The data were deleted to make room for a snapshot (`repair.making_room`). The users and the members are kept."""
    DAMAGED = auto()
    """The state cannot be trusted (`repair.healing`). The users and the members are still known."""
    WITHOUT_METADATA = auto()
    """The state was found damaged at the start, and neither the users nor the members could be read from it."""
    UNCERTAIN = auto()
    """An unexpected error may have left wrong data in memory (`repair.emergency_stop`). Only a restart ends this."""
