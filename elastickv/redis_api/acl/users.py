"""All users of the cluster. They are stored in one record of the keyspace, in the format of an ACL file.

Commands change the record on the leader, and every node applies the changes (`values.shared.SharedRecord`).
A user can have so many rules that parsing them takes a second. So the leader parses them in the job of the command, and
a follower in several turns of the event loop, during which its Redis clients wait (`Users.is_behind`).

When a node starts or receives SIGHUP, it sends the hashes of its --redisRequirePass to the leader. If they are not the
same as before, they become the passwords of the default user (`cluster.required_password`).
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from hashlib import sha256
from typing import Final

from elastickv.formats import Since
from elastickv.kv.keyspace import USERS_KEY
from elastickv.kv.ports import Store
from elastickv.marks import reached
from elastickv.redis_api.acl import lines
from elastickv.redis_api.acl.permits import Permits
from elastickv.redis_api.acl.rules import Draft, RuleError, User, hash_password, merge_selectors
from elastickv.redis_api.values.shared import SharedRecord
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

DEFAULT: Final = b"default"


class Users:
    def __init__(self, store: Store, require_pass: bytes) -> None:
        self._store = store
        self._first_default = User(DEFAULT).changed([b"on", b"nopass", b"~*", b"&*", b"+@all"])
        self.pending_passwords = hash_passwords(require_pass)
        """The hashes of --redisRequirePass until the leader has them; empty afterwards, and without the flag."""
        self._recorded: dict[bytes, User] = {DEFAULT: self._first_default}
        """The users in the record, without the passwords of this node's flag."""
        self.all: dict[bytes, User] = _with_passwords(self._recorded, self.pending_passwords)
        self._applied_flag = b""
        """The hashes of the --redisRequirePass that was applied last, by any node."""
        self._flags: dict[bytes, bytes] = {}
        """The hashes that each node has sent last, by node ID. So a node that still has an old file changes nothing.

        The empty ID stands for nodes that have sent none yet, and has the hashes that were replaced last."""
        self._generation = 0
        """The generation of new users. Each deletion raises it, so that a node which has missed the deletion still ends
        the sessions of the deleted user."""
        self._lines = {DEFAULT: (self._first_default, lines.format_user(self._first_default))}
        """The recorded users with their lines, so that a change formats only the line of the changed user."""
        self._prepared: dict[bytes, User] = {}
        """The user of the line that `put` is writing."""
        self._changes: deque[Iterator[None]] = deque()
        """The remaining steps of the changes that are not applied yet."""
        self._caught_up = asyncio.Event()
        self._caught_up.set()
        self._on_behind: Callable[[], None] | None = None
        """None until `start`: a node begins with all users that it has stored."""
        self._permits: dict[bytes, Permits] = {}
        self._on_change: Callable[[], None] = lambda: None
        self.acting: object = None
        """The session that executes ACL SETUSER or DELUSER. It gets its reply before it may be disconnected."""
        self._digest = b"", b""
        """The last committed record for which `digest` was read, and its result."""
        self._record = SharedRecord(store, USERS_KEY, self._changed)

    def start(self, on_change: Callable[[], None], on_behind: Callable[[], None]) -> None:
        """Call `on_change` after each change of users, and `on_behind` after each change of `is_behind`."""
        self._on_change, self._on_behind = on_change, on_behind

    @property
    def default(self) -> User:
        return self.all[DEFAULT]

    def get(self, name: bytes) -> User | None:
        return self.all.get(name)

    def identified(self, identity: bytes) -> User | None:
        """Return the user with this `User.identity`. Returns None if it was deleted, even if its name is in use."""
        user = self.all.get(identity.partition(b" ")[0])
        return user if user is not None and user.identity == identity else None

    def permits_of(self, user: User) -> Permits | None:
        """Return the fast check of permissions that the sessions of this user share; None if the user needs none."""
        if user.unrestricted:
            return None
        permits = self._permits.get(user.name)
        if permits is None or permits.user is not user:
            permits = self._permits[user.name] = Permits(user)
        return permits

    # on the leader, within a command

    def stored_bytes(self, name: bytes) -> int:
        """Return the size of a user's line, all of which `put` writes and parses again."""
        known = self._lines.get(name)
        return 0 if known is None else len(known[1])

    def put(self, user: User) -> None:
        """Store a user. The leader uses the user that it parses from the line, so that it agrees with the followers."""
        view = self._store.view
        line = lines.format_user(user, view.counted)
        try:
            with suppress(RuleError):  # `_change_in_steps` reports it
                for _ in view.counted(self._parse_in_steps(line, self._prepared)):
                    pass
            self._write({**self._recorded_lines(), user.name: line}, self._generation)
        finally:
            self._prepared.clear()

    def delete(self, names: list[bytes]) -> list[bytes]:
        """Delete users, and return the names of those that existed."""
        kept = self._recorded_lines()
        deleted = [name for name in names if kept.pop(name, None) is not None]
        if deleted:
            self._write(kept, self._generation + (self._store.view.format_version >= Since.USER_GENERATIONS))
        return deleted

    def require_passwords(self, digests: bytes, node: str) -> None:
        """Apply the --redisRequirePass of a node that has started or received SIGHUP."""
        user = self._recorded[DEFAULT]
        wanted = digests.split(b",")
        sent_before = self._flags.get(node.encode(), self._flags.get(b""))
        if user.needs_no_password or digests not in (self._applied_flag, sent_before):
            if self._record.raw:
                log.warning(
                    "the passwords of the default user are now those of --redisRequirePass of %s",
                    node,
                    extra={
                        "added": len(set(wanted) - set(user.passwords)),
                        "removed": len(set(user.passwords) - set(wanted)),
                    },
                )
            if self._applied_flag:
                self._flags[b""] = self._applied_flag
            self._applied_flag = digests
            user = user.changed([b"resetpass", *(b"#" + digest for digest in wanted)])
        elif not set(wanted) <= set(user.passwords):
            # A password that was changed, for example because it leaked, must not return when a node restarts.
            log.warning(
                "a password in --redisRequirePass of %s is not valid any more: the default user's passwords were "
                "changed after this flag had been applied, and stay as they are",
                node,
            )
        self._flags[node.encode()] = digests
        self.put(user)

    def _recorded_lines(self) -> dict[bytes, bytes]:
        return {name: line for name, (_, line) in self._lines.items()}

    def _write(self, lines_by_name: dict[bytes, bytes], generation: int) -> None:
        flags = [b"%b=%b" % pair for pair in self._flags.items()]
        flag = [b" ".join([b"flag", self._applied_flag, *flags])] if self._applied_flag else []
        kept = {name: user.generation for name, user in self._recorded.items()}
        pairs = [b"%b=%d" % (name, number) for name in lines_by_name if (number := kept.get(name, generation))]
        generations = [b" ".join([b"generation %d" % generation, *pairs])] if generation else []
        raw = b"\n".join([*flag, *generations, *lines_by_name.values()])
        self._store.view.pause()
        if raw != self._record.raw:
            self._record.write(raw)

    def _line_of(self, user: User) -> bytes:
        known = self._lines.get(user.name)
        return known[1] if known is not None and known[0] is user else lines.format_user(user)

    # on every node

    def use_passwords(self, require_pass: bytes) -> None:
        """Set new passwords of --redisRequirePass, which are pending until the leader has them."""
        self.pending_passwords = hash_passwords(require_pass)
        self._changed(self._record.raw)

    def passwords_sent(self, digests: bytes) -> None:
        """The leader has these hashes of this node's flag: use only the record from now on."""
        if digests == self.pending_passwords:
            self.pending_passwords = b""
            self._changed(self._record.raw)

    def announce(self, acting: object) -> None:
        """Call `on_change` for the changes of a job of this session."""
        self.acting = acting
        self._on_change()
        self.acting = None

    def reload(self) -> None:
        self._record.reload()
        if self._store.serving:
            self._work()

    @property
    def digest(self) -> bytes:
        """A hash of the committed users, by which nodes compare them. It is empty if there has been no change."""
        raw = self._record.last_committed
        if raw is not self._digest[0]:
            self._digest = raw, sha256(raw).hexdigest().encode() if raw else b""
        return self._digest[1]

    @property
    def is_behind(self) -> bool:
        """Whether a committed change is still being parsed. Until then, no permission may be checked."""
        return bool(self._changes)

    async def wait_until_parsed(self) -> None:
        await self._caught_up.wait()

    def _changed(self, raw: bytes) -> None:
        self._changes.append(self._change_in_steps(raw, self.pending_passwords))
        if len(self._changes) == 1 or self._store.serving:
            self._work()

    def _work(self) -> None:
        """Apply the changes in their order. A follower continues in the next turn after `THRESHOLDS.step_rules`."""
        changes = self._changes
        may_pause = self._on_behind is not None and not self._store.serving
        steps = 0
        try:
            while changes:
                change = changes.popleft()
                for _ in change:
                    steps += 1
                    if may_pause and steps >= THRESHOLDS.step_rules:
                        reached("a follower parses the rules of users in several turns")
                        changes.appendleft(change)
                        return
        finally:  # clients must not wait for ever after an error either
            if changes:
                asyncio.get_running_loop().call_soon(self._work)
            self._announce_lag()

    def _announce_lag(self) -> None:
        if self._on_behind is not None and self.is_behind == self._caught_up.is_set():
            if self.is_behind:
                self._caught_up.clear()
            else:
                self._caught_up.set()
            self._on_behind()

    def _parse_in_steps(self, line: bytes, parsed: dict[bytes, User]) -> Iterator[None]:
        """Add the user of a line to `parsed`, and yield after each rule. Raises RuleError."""
        name, _, rules = line.partition(b" ")[2].partition(b" ")
        words = []
        for word in lines.words_of(rules):
            words.append(word)
            yield
        draft = Draft(User(name))
        yield from draft.apply_in_steps(merge_selectors(words))
        parsed[line] = draft.user()

    def _change_in_steps(self, raw: bytes, pending_passwords: bytes) -> Iterator[None]:
        """Parse the changed lines of the record. The users are replaced in the last step."""
        users = {DEFAULT: self._first_default}
        parsed: dict[bytes, tuple[User, bytes]] = {}
        by_line = dict(self._prepared)
        self._applied_flag, self._flags, self._generation = b"", {}, 0
        generations: dict[bytes, int] = {}
        for line in raw.split(b"\n") if raw else ():
            kind, _, rest = line.partition(b" ")
            if kind == b"flag":
                self._applied_flag, *flags = rest.split(b" ")
                self._flags = {node: digests for node, _, digests in (flag.partition(b"=") for flag in flags)}
                continue
            if kind == b"generation":
                newest, *pairs = rest.split(b" ")
                self._generation = int(newest)
                generations = {name: int(number) for name, _, number in (pair.rpartition(b"=") for pair in pairs)}
                continue
            name = rest.partition(b" ")[0]
            known, generation = self.all.get(name), generations.get(name, 0)
            if known is not None and known.generation == generation and self._line_of(known) == line:
                users[name] = known
                continue
            try:
                if line not in by_line:
                    yield from self._parse_in_steps(line, by_line)
                users[name] = replace(by_line[line], generation=generation)
                parsed[name] = users[name], line
            except RuleError as error:
                # The rule is from another version. A user without permissions is safer than one with too many.
                log.error("the rule %r of user %r is unknown to this version; the user is disabled", error.word, name)
                users[name] = User(name, generation=generation)
        self._recorded = users
        self._lines = {name: parsed.get(name) or (user, self._line_of(user)) for name, user in users.items()}
        self._permits.clear()
        users = _with_passwords(users, pending_passwords)
        self.all = {name: users[name] for name in sorted(users)}
        self._on_change()


def _with_passwords(users: dict[bytes, User], pending_passwords: bytes) -> dict[bytes, User]:
    """Give a default user without a password the pending passwords. So a node with --redisRequirePass never accepts
    clients without a password, not even before it has found the leader."""
    if not pending_passwords or not users[DEFAULT].needs_no_password:
        return users
    rules = [b"#" + digest for digest in pending_passwords.split(b",")]
    return {**users, DEFAULT: users[DEFAULT].changed(rules)}


def hash_passwords(require_pass: bytes) -> bytes:
    """Return the hashes of all lines, sorted and separated by commas."""
    return b",".join(sorted({hash_password(line) for line in require_pass.split(b"\n") if line}))
