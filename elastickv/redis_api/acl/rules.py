"""Users and their rules, as ACL SETUSER parses and ACL LIST shows them.

A user has flags, passwords (as SHA-256 in hexadecimal) and *selectors*: the root selector, and others in parentheses. A
command is allowed if one selector allows the command and all its databases, keys and channels. Each selector keeps
its command rules for ACL LIST; a new rule replaces older ones about the same command or category, and about its
subcommands.

`User` objects are never modified. `User.changed` returns a new one, so ACL SETUSER takes effect at once or not at all.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from hashlib import sha256
from typing import Final

from elastickv.redis_api.acl.categories import bits_by_name, command_bits
from elastickv.redis_api.codecs.patterns import Patterns
from elastickv.redis_api.codecs.resp import split_words
from elastickv.redis_api.table.registry import COMMANDS, Command

UNKNOWN: Final = b"Unknown command or category name in ACL"
SYNTAX: Final = b"Syntax error"
AFTER_ALL_KEYS: Final = (
    b"Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. "
    b"Try 'resetkeys' to start with an empty list of patterns"
)
AFTER_ALL_CHANNELS: Final = (
    b"Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. "
    b"Try 'resetchannels' to start with an empty list of channels"
)
NO_SUCH_PASSWORD: Final = b"The password you are trying to remove from the user does not exist"
BAD_HASH: Final = b"The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"
FIRST_ARG_OF_SUBCOMMAND: Final = b"Allowing first-arg of a subcommand is not supported"
BAD_DATABASE: Final = b"The provided database ID is out of range"

_NUMBER: Final = re.compile(rb"[+-]?[0-9]{1,19}\Z").match
_SPACES: Final = re.compile(rb"[\s\0]").search

READ: Final = 1
WRITE: Final = 2
_ACCESS: Final = {b"R": READ, b"W": WRITE, b"RW": READ | WRITE, b"WR": READ | WRITE}


class RuleError(Exception):
    """`word` is not a valid rule. `reason` is Redis' error text."""

    def __init__(self, word: bytes, reason: bytes) -> None:
        super().__init__(word, reason)
        self.word = word
        self.reason = reason


def has_spaces(name: bytes) -> bool:
    """Return whether a name or pattern has white space or NUL, which Redis does not allow because of its ACL files."""
    return _SPACES(name) is not None


def hash_password(password: bytes) -> bytes:
    return sha256(password).hexdigest().encode()


@dataclass
class Selector:
    """A set of permissions. A command must be allowed completely by one selector."""

    all_keys: bool = False
    all_channels: bool = False
    all_commands: bool = False
    """+@all was applied, and no command was removed since."""
    future_commands: bool = False
    """Commands of future versions are allowed: of +@all and -@all, the last one was +@all."""
    allowed: int = 0
    """The sum of the `command_bits` of commands and subcommands."""
    first_args: defaultdict[str, set[bytes]] = field(default_factory=partial(defaultdict, set))
    """Commands that are allowed only with one of these first arguments (lower case)."""
    keys: dict[bytes, int] = field(default_factory=dict)
    """Patterns of keys, with READ and WRITE permissions."""
    channels: dict[bytes, None] = field(default_factory=dict)
    databases: frozenset[int] | None = None
    """The allowed databases; None for all."""
    rules: dict[bytes, bytes] = field(default_factory=dict)
    """The command rules, for `describe_commands`, by what follows their sign."""
    subrules: defaultdict[bytes, set[bytes]] = field(default_factory=partial(defaultdict, set))
    """For each command the names in `rules` of its subcommands or first arguments."""

    @cached_property
    def key_patterns(self) -> Patterns:
        """The index of the key patterns. Use it only after the last `apply`, like `channel_patterns`."""
        return Patterns(self.keys)

    @cached_property
    def channel_patterns(self) -> Patterns:
        return Patterns(self.channels)

    def allows(self, command: Command) -> bool:
        """Return whether the command is allowed with any arguments."""
        return self.all_commands or bool(self.allowed & command_bits().get(command.name, 0))

    def copy(self) -> Selector:
        first_args = defaultdict(set, {name: set(words) for name, words in self.first_args.items()})
        return replace(
            self,
            first_args=first_args,
            keys=dict(self.keys),
            channels=dict(self.channels),
            rules=dict(self.rules),
            subrules=defaultdict(set, {name: set(names) for name, names in self.subrules.items()}),
        )

    def apply(self, word: bytes) -> None:
        """Apply one rule; raise RuleError if it is not valid. Every node does this for all rules of a changed user
        while its clients wait, so the rules that can be many take few calls."""
        mark = word[:1]
        if mark in (b"+", b"-"):
            self._change_commands(word, mark)
        elif mark in (b"~", b"%") and word != b"~*":
            self._add_keys(word, mark)
        elif mark == b"&" and word != b"&*":
            self._add_channels(word)
        else:
            self._apply_keyword(word)

    def _apply_keyword(self, word: bytes) -> None:
        match word.lower():
            case b"resetchannels":
                self.all_channels = False
                self.channels.clear()
            case b"allchannels" | b"&*":
                self.all_channels = True
                self.channels.clear()
            case b"resetkeys":
                self.all_keys = False
                self.keys.clear()
            case b"allkeys" | b"~*":
                self.all_keys = True
                self.keys.clear()
            case b"allcommands":
                self._reset_commands(allow=True)
            case b"nocommands":
                self._reset_commands(allow=False)
            case b"alldbs":
                self.databases = None
            case b"resetdbs":
                self.databases = frozenset()
            case lowered if lowered.startswith(b"db="):
                self.databases = _databases(word)
            case _:
                raise RuleError(word, SYNTAX)

    def _add_channels(self, word: bytes) -> None:
        if self.all_channels:
            raise RuleError(word, AFTER_ALL_CHANNELS)
        if _SPACES(word):
            raise RuleError(word, SYNTAX)
        self.channels[word[1:]] = None

    def _add_keys(self, word: bytes, mark: bytes) -> None:
        if self.all_keys:
            raise RuleError(word, AFTER_ALL_KEYS)
        access, pattern = READ | WRITE, word[1:]
        if mark == b"%":
            letters, tilde, pattern = pattern.partition(b"~")
            access = _ACCESS.get(letters.upper(), 0)
            if not tilde or not access:
                raise RuleError(word, SYNTAX)
        if _SPACES(pattern):
            raise RuleError(word, SYNTAX)
        self.keys[pattern] = self.keys.get(pattern, 0) | access

    def _change_commands(self, word: bytes, mark: bytes) -> None:
        allow = mark == b"+"
        name = word[1:].lower() if allow else word[1:].lower().removesuffix(b"|")
        if name == b"@all":
            self._reset_commands(allow=allow)
            return
        bits = bits_by_name().get(name)
        if bits is not None:
            self._permit(bits, allow)
        elif allow:
            self._allow_first_argument(word, name)
        else:
            raise RuleError(word, UNKNOWN)
        self._add_rule(mark, name)

    def _permit(self, bits: int, allow: bool) -> None:
        if allow:
            self.allowed |= bits
        else:
            self.allowed &= ~bits
            self.all_commands = False
        if self.first_args:
            for name in [command_name for command_name in self.first_args if command_bits()[command_name] & bits]:
                del self.first_args[name]

    def _allow_first_argument(self, word: bytes, name: bytes) -> None:
        """Apply a rule such as +select|0. `name` is neither a command nor a subcommand."""
        before, _, argument = name.rpartition(b"|")
        command = COMMANDS.get(before.decode("latin-1")) or COMMANDS.named(before)
        if command is None:
            raise RuleError(word, UNKNOWN)
        if "|" in command.name:
            raise RuleError(word, FIRST_ARG_OF_SUBCOMMAND)
        if not argument or command.subcommands:
            raise RuleError(word, UNKNOWN if argument else SYNTAX)
        self.first_args[command.name].add(argument)

    def _reset_commands(self, *, allow: bool) -> None:
        self.all_commands = self.future_commands = allow
        self.allowed = bits_by_name()[b"@all"] if allow else 0
        self.first_args.clear()
        self.rules.clear()
        self.subrules.clear()

    def _add_rule(self, mark: bytes, name: bytes) -> None:
        """Add a rule, and remove older ones about the same command or category, and about its subcommands."""
        self.rules.pop(name, None)
        for older in self.subrules.pop(name, ()):
            self.rules.pop(older, None)
        self.rules[name] = mark + name
        command, bar, _ = name.partition(b"|")
        if bar:
            self.subrules[command].add(name)

    # describing

    def describe_commands(self) -> bytes:
        return b" ".join([b"+@all" if self.future_commands else b"-@all", *self.rules.values()])

    def describe_keys(self) -> bytes:
        if self.all_keys:
            return b"~*"
        marks = {READ: b"%R~", WRITE: b"%W~", READ | WRITE: b"~"}
        return b" ".join(marks[access] + pattern for pattern, access in self.keys.items())

    def describe_channels(self) -> bytes:
        return b"&*" if self.all_channels else b" ".join(b"&" + pattern for pattern in self.channels)

    def describe_databases(self) -> bytes:
        if self.databases is None:
            return b"alldbs"
        return b"db=" + b",".join(b"%d" % number for number in sorted(self.databases)) if self.databases else b""

    def describe(self) -> bytes:
        """Return the rules as ACL LIST shows them. The default `alldbs` is left out, because Redis and nodes of format
        1 do not know this rule."""
        keys, channels = self.describe_keys(), self.describe_channels()
        parts = [keys] if keys else []
        if not self.all_channels:
            parts.append(b"resetchannels")
        if channels:
            parts.append(channels)
        if self.databases is not None:
            parts.append(self.describe_databases() or b"resetdbs")
        return b" ".join([*parts, self.describe_commands()])


def _databases(word: bytes) -> frozenset[int]:
    """Parse the rule db=1,2,3."""
    numbers = word[3:].split(b",")
    for number in numbers:
        if not _NUMBER(number):
            raise RuleError(word, SYNTAX)
        if not 0 <= int(number) < 1 << 31:
            raise RuleError(word, BAD_DATABASE)
    return frozenset(map(int, numbers))


@dataclass(frozen=True, slots=True)
class User:
    name: bytes
    enabled: bool = False
    no_password: bool = False
    sanitize: bool = True
    passwords: tuple[bytes, ...] = ()
    """SHA-256 hashes in hexadecimal."""
    selectors: tuple[Selector, ...] = field(default_factory=lambda: (Selector(),))
    """The root selector first."""
    generation: int = 0
    """Tells this user from deleted users of the same name. `Users` sets it when it reads the record."""

    @property
    def identity(self) -> bytes:
        """The name and the generation, for `Users.identified`."""
        return b"%b %d" % (self.name, self.generation) if self.generation else self.name

    @property
    def root(self) -> Selector:
        return self.selectors[0]

    @property
    def unrestricted(self) -> bool:
        """Whether the user may run all commands on all databases, keys and channels."""
        root = self.root
        return root.all_commands and root.all_keys and root.all_channels and root.databases is None

    @property
    def needs_no_password(self) -> bool:
        """Whether clients are this user without a password."""
        return self.enabled and self.no_password

    def accepts_password(self, password: bytes) -> bool:
        return self.enabled and (self.no_password or hash_password(password) in self.passwords)

    def flags(self) -> list[bytes]:
        return [
            b"on" if self.enabled else b"off",
            *([b"nopass"] if self.no_password else []),
            b"sanitize-payload" if self.sanitize else b"skip-sanitize-payload",
        ]

    def describe(self) -> bytes:
        """Return the line of ACL LIST."""
        selectors = [b"(%b)" % selector.describe() for selector in self.selectors[1:]]
        passwords = [b"#" + digest for digest in self.passwords]
        return b" ".join([b"user", self.name, *self.flags(), *passwords, self.root.describe(), *selectors])

    def changed(self, words: Iterable[bytes], paced: Callable[[Iterator[None]], Iterator[None]] = iter) -> User:
        """Return this user with these rules applied; raise RuleError if one is not valid. `merge_selectors` must have
        joined the rules in parentheses. A job passes `View.counted`."""
        draft = Draft(self)
        for _ in paced(draft.apply_in_steps(words)):
            pass
        return draft.user()


class Draft:
    """A mutable user to which rules are applied. Of the existing selectors, rules modify only the root."""

    def __init__(self, user: User) -> None:
        self._begin_with(user)

    def _begin_with(self, user: User) -> None:
        self.name = user.name
        self.enabled, self.no_password, self.sanitize = user.enabled, user.no_password, user.sanitize
        self.passwords = dict.fromkeys(user.passwords)
        self.selectors = [user.root.copy(), *user.selectors[1:]]

    def user(self) -> User:
        passwords, selectors = tuple(self.passwords), tuple(self.selectors)
        return User(self.name, self.enabled, self.no_password, self.sanitize, passwords, selectors)

    def apply_in_steps(self, words: Iterable[bytes]) -> Iterator[None]:
        """Apply rules as `User.changed` does, and yield after each of them, also within parentheses."""
        for word in filter(None, words):
            mark = word[:1]
            if mark in b"~%&+-":
                self.selectors[0].apply(word)
            elif mark == b"(" and word.endswith(b")"):
                self.selectors.append((yield from _selector(word)))
            elif word.lower() == b"reset":
                self._begin_with(User(self.name))
            else:
                self._apply(word)
            yield

    def _apply(self, word: bytes) -> None:
        lowered, mark = word.lower(), word[:1]
        if mark in (b">", b"#"):
            self.no_password = False
            self.passwords[_digest(word)] = None
        elif lowered in (b"on", b"off"):
            self.enabled = lowered == b"on"
        elif lowered in (b"nopass", b"resetpass"):
            self.no_password = lowered == b"nopass"
            self.passwords.clear()
        elif lowered in (b"sanitize-payload", b"skip-sanitize-payload"):
            self.sanitize = lowered == b"sanitize-payload"
        elif lowered == b"clearselectors":
            del self.selectors[1:]
        elif mark in (b"<", b"!"):
            if (digest := _digest(word)) not in self.passwords:
                raise RuleError(word, NO_SUCH_PASSWORD)
            del self.passwords[digest]
        else:
            self.selectors[0].apply(word)


def _digest(word: bytes) -> bytes:
    """Return the hash of the password that a rule adds or removes."""
    if word[:1] in (b">", b"<"):
        return hash_password(word[1:])
    if len(word) != 1 + 64 or word[1:].translate(None, b"0123456789abcdef"):
        raise RuleError(word, BAD_HASH)
    return word[1:]


def _selector(word: bytes) -> Generator[None, None, Selector]:
    selector = Selector()
    rules = split_words(word[1:-1])
    if rules is None:
        raise RuleError(word, SYNTAX)
    for rule in rules:
        try:
            selector.apply(rule)
        except RuleError as error:
            raise RuleError(word, error.reason) from None
        yield
    return selector


class UnmatchedParenthesis(Exception):
    def __init__(self, word: bytes) -> None:
        super().__init__(word)
        self.word = word


def merge_selectors(words: Sequence[bytes]) -> list[bytes]:
    """Join the words from an opening to its closing parenthesis; raise UnmatchedParenthesis if there is none."""
    merged: list[bytes] = []
    open_words: list[bytes] = []
    for word in words:
        if open_words:
            open_words.append(word)
            if word.endswith(b")"):
                merged.append(b" ".join(open_words))
                open_words = []
        elif word.startswith(b"(") and not word.endswith(b")"):
            open_words = [word]
        else:
            merged.append(word)
    if open_words:
        raise UnmatchedParenthesis(open_words[0])
    return merged
