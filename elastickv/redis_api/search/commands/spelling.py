"""FT.SPELLCHECK, and the commands for its dictionaries."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import Members
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.search.commands.access import (
    command,
    default_options,
    find_index,
    parse,
    read_command,
    run_query,
    search_command,
)
from elastickv.redis_api.search.expressions.effort import VALUE_BYTES
from elastickv.redis_api.search.query.nodes import PatternKind, Query, Word, nodes_in
from elastickv.redis_api.search.query.options import QueryOptions
from elastickv.redis_api.search.query.scanner import MAX_PATTERN_BYTES, MAX_WALKS
from elastickv.redis_api.search.rows.dictionaries import Dictionary, add_terms, delete_terms, find_dictionary
from elastickv.redis_api.search.schema.arguments import Arguments, shown
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import Flag, Reply

MAX_DISTANCE: Final = 4
MAX_USED_DICTIONARIES: Final = 16


@dataclass(slots=True)
class _Request:
    options: QueryOptions
    distance: int = 1
    included: list[Dictionary] = field(default_factory=list)
    excluded: list[Dictionary] = field(default_factory=list)


def _read_request(call: Call, arguments: Arguments) -> _Request:
    request = _Request(default_options(call))
    request.options.verbatim = True
    while arguments:
        option = arguments.keyword()
        if option == b"DISTANCE":
            request.distance = arguments.integer(option, 1, MAX_DISTANCE)
        elif option == b"TERMS":
            if len(request.included) + len(request.excluded) == MAX_USED_DICTIONARIES:
                raise RedisError(b"ERR FT.SPELLCHECK takes %d dictionaries at most" % MAX_USED_DICTIONARIES)
            includes, name = arguments.choice(option, (b"INCLUDE", b"EXCLUDE")) == b"INCLUDE", arguments.value(option)
            if (dictionary := find_dictionary(call.db, name)) is None:
                raise RedisError(b"Dict does not exist: %b" % shown(name)[1:-1])
            (request.included if includes else request.excluded).append(dictionary)
        elif option in (b"DIALECT", b"PARAMS", b"TIMEOUT"):
            request.options.read(option, arguments)
        else:
            raise arguments.unknown(b"in FT.SPELLCHECK")
    return request


def _checked_words(query: Query) -> dict[bytes, Word]:
    words: dict[bytes, Word] = {}
    for node in nodes_in(query.root):
        if (
            isinstance(node, Word)
            and node.pattern.form is PatternKind.EXACT
            and node.pattern.text
            and not node.is_implied
        ):
            words.setdefault(node.pattern.text, node)
            if len(words) > MAX_WALKS or len(node.pattern.text) > MAX_PATTERN_BYTES:
                raise RedisError(
                    b"ERR FT.SPELLCHECK takes %d words of %d bytes each at most" % (MAX_WALKS, MAX_PATTERN_BYTES)
                )
    return words


@manual("""
    FT.SPELLCHECK index:string query [DISTANCE distance:integer]
        [terms: TERMS <inclusion: INCLUDE | EXCLUDE> dictionary]... [DIALECT dialect:integer]
    Suggests similar words for each word of a query that no document has.
    since: 8.0.0, complexity: O(N) for N distinct words in the index and the dictionaries
    example (linear): FT.SPELLCHECK index x{i}
    large: FT.DICTADD checked [d{j}] ; FT.SPELLCHECK index x1 DISTANCE 4 [TERMS INCLUDE checked]*2
""")
@search_command("ft.spellcheck", arity=-3)
def ft_spellcheck(call: Call) -> Reply:
    index, request = find_index(call, call.argv[1]), _read_request(call, Arguments(call.argv, 3))
    words = _checked_words(parse(call, index, call.argv[2], request.options))
    searcher = run_query(call, index, b"*", request.options)
    from elastickv.redis_api.search.execution.spelling import suggestions_for

    results: dict[bytes, list[object]] = {}
    size = 0
    for text, word in words.items():
        suggestions = suggestions_for(searcher.context, word, request.distance, request.included, request.excluded)
        if suggestions is not None:
            results[text] = []
            for term, documents in call.view.counted(suggestions):
                share = documents / max(1, searcher.total)
                results[text].append({term: share} if call.protocol == 3 else (b"%.17g" % share, term))
                call.will_reply(size := size + 2 * VALUE_BYTES + len(term))
    return {b"results": results} if call.protocol == 3 else [[b"TERM", *result] for result in results.items()]


@manual("""
    FT.DICTADD dictionary term...
    Adds terms to a dictionary for FT.SPELLCHECK, and returns the number of new terms.
    since: 8.0.0, complexity: O(N) for N terms
    example: FT.DICTADD added d{i}
    large: FT.DICTADD large [d{j}]
""")
@command("ft.dictadd", arity=-3, flags=Flag.WRITE | Flag.DENYOOM)
def ft_dictadd(call: Call) -> Reply:
    return add_terms(call.databases, call.db, call.argv[1], call.argv[2:])


@manual("""
    FT.DICTDEL dictionary term...
    Deletes terms from a dictionary, and returns their number.
    since: 8.0.0, complexity: O(N) for N terms
    example: FT.DICTADD deleted d{i} ; FT.DICTDEL deleted d{i}
    large: FT.DICTADD deleted [d{j}] ; FT.DICTDEL deleted [d{j}]
""")
@command("ft.dictdel", arity=-3, flags=Flag.WRITE | Flag.NEVER_GROWS)
def ft_dictdel(call: Call) -> Reply:
    dictionary = find_dictionary(call.db, call.argv[1])
    return 0 if dictionary is None else delete_terms(call.view, dictionary, call.argv[2:])


@manual("""
    FT.DICTDUMP dictionary
    Returns the terms of a dictionary.
    since: 8.0.0, complexity: O(N) for N terms
    example: FT.DICTADD small a b => FT.DICTDUMP small
    large: FT.DICTADD dumped [d{j}] ; FT.DICTDUMP dumped
""")
@read_command("ft.dictdump", arity=2)
def ft_dictdump(call: Call) -> Reply:
    dictionary, terms, size = find_dictionary(call.db, call.argv[1]), [], 0
    for term in () if dictionary is None else dictionary.terms(call.view):
        terms.append(term)
        call.will_reply(size := size + VALUE_BYTES + len(term))
    return Members(terms)
