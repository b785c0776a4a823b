"""Callbacks for the events of a store. The APIs add their functions to `Store.hooks`."""

from collections.abc import Callable

from elastickv.errors import KvError


class Hooks:
    def __init__(self) -> None:
        self.before_proposal: list[Callable[[], None]] = []
        """Called before a batch is encoded. The functions may still write to it."""
        self.on_serving: list[Callable[[], None]] = []
        """Called when this node begins to serve, and after executed writes were dropped."""
        self.on_writes_dropped: list[Callable[[KvError], None]] = []
        """Called before `on_serving`, with the error that the requests of the dropped writes get."""
        self.on_not_serving: list[Callable[[], None]] = []
        self.on_overload: list[Callable[[], None]] = []
        """Called when `View.overloaded` has changed, and for each further entry while it is true."""
        self.on_full: list[Callable[[], None]] = []
        """Called when `View.full` or `View.reserve_is_low` has changed."""
        self.on_no_space_for_reads: list[Callable[[], None]] = []
        """Called when long reads must give up their fixed views, whose pages a nearly full disk needs."""
        self.has_long_write: list[Callable[[], bool]] = []
        """Each function says whether all writers of an API wait for one job that needs the processor."""
        self.before_waiting_for_all: list[Callable[[], None]] = []
        """Called by an API whose request is going to wait for more followers than a majority."""
        self.before_setting_time_back: list[Callable[[list[Callable[[], None]]], bool]] = []
        """Each function deletes some expired records, and returns whether none are left. It appends callbacks for after
        the commit to the list that it is given."""
        self.on_receipts: list[Callable[[int, dict[bytes, bytes]], None]] = []
        """Called with the index and `Effects.receipts` of an entry of another leader, while it is being applied."""
