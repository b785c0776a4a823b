"""The commands of autocomplete."""

from __future__ import annotations

from functools import partial
from itertools import islice
from typing import Final

from elastickv.redis_api.codecs.arguments import double, positive
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.records import RecordType
from elastickv.redis_api.values.suggestions.completion import Completion
from elastickv.redis_api.values.suggestions.dictionary import Dictionary
from elastickv.redis_api.values.suggestions.entries import check_payload, decoded, rounded, sort_key, text_of
from elastickv.redis_api.values.suggestions.kind import KIND

_command = partial(COMMANDS.command, group="suggestion", module=KIND.module)

_OF_ADD: Final = Syntax("INCR", "PAYLOAD payload")
_OF_GET: Final = Syntax("FUZZY", "WITHSCORES", "WITHPAYLOADS", "MAX max")
_INVALID_SCORE: Final = RedisError(b"ERR invalid score")


@manual("""
    FT.SUGADD key string score:double [INCR] [PAYLOAD payload]
    Adds a suggestion to a dictionary or changes its score, and returns the number of suggestions.
    since: 8.0.0, complexity: O(log N) for N suggestions
    key (suggestions): [FT.SUGADD suggestions m{j} {j%97}]*{n//4} ; FT.SUGADD suggestions Many 0.5 PAYLOAD text
    example: FT.SUGADD suggestions new{i} 1 PAYLOAD text
    example: FT.SUGADD suggestions m{i} 1 INCR
    large: FT.SUGADD suggestions new 1000
""")
@_command("ft.sugadd", arity=-4, flags=Flag.WRITE | Flag.DENYOOM | Flag.AT_ONCE, key_access=("RW UPDATE",))
def ft_sugadd(call: Call) -> Reply:
    _, name, text, score_text = call.argv[:4]
    given = Options(_OF_ADD, call.argv, 4).read_all()
    key, score, payload = sort_key(text), rounded(double(score_text, _INVALID_SCORE)), given.get(b"PAYLOAD")
    if payload:
        check_payload(payload)
        call.view.check_size(len(payload))
    record = call.db.typed(name, RecordType.SUGGESTIONS)
    if not text:  # an error would keep object mappers from saving an object with an empty field
        return 0 if record is None else Dictionary(call.db, record).count
    dictionary = Dictionary(call.db, record)
    dictionary.add(key, score, increment=b"INCR" in given)
    if payload is not None:
        dictionary.set_payload(text, payload)
    dictionary.save(name)
    call.db.notify(events.MODULE, b"ft.sugadd", name)
    return dictionary.count


@manual("""
    FT.SUGGET key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX max:integer]
    Returns the best suggestions that begin with a prefix.
    since: 8.0.0, complexity: O(M log N) for M results among N suggestions
    example: FT.SUGGET suggestions m
    example: FT.SUGGET suggestions n12 FUZZY WITHSCORES WITHPAYLOADS
    large: FT.SUGGET suggestions m MAX {n}
""")
@_command("ft.sugget", arity=-3, flags=Flag.READONLY, key_access=("RO ACCESS",))
def ft_sugget(call: Call) -> Reply:
    given = Options(_OF_GET, call.argv, 3).read_all()
    prefix, most = decoded(call.argv[2]), positive(given.get(b"MAX", b"5"))
    record = call.db.read_typed(call.argv[1], RecordType.SUGGESTIONS)
    if record is None:
        return []
    dictionary = Dictionary(call.db, record)
    reply: list[Reply] = []
    best = list(islice(Completion(dictionary, prefix).best(fuzzy=b"FUZZY" in given), most))
    dictionary.expect_payloads(text_of(key) for key, _ in best)
    for key, rank in call.view.counted(best):
        text = text_of(key)
        reply.append(text)
        if b"WITHSCORES" in given:
            reply.append(rounded(rank))
        if b"WITHPAYLOADS" in given:
            reply.append(dictionary.payload(text))
    return reply


@manual("""
    FT.SUGDEL key string
    Deletes a suggestion from a dictionary. Deletes the key with the last suggestion.
    since: 8.0.0, complexity: O(log N) for N suggestions
    example: FT.SUGDEL suggestions m{i}
    large: FT.SUGDEL suggestions m1
""")
@_command("ft.sugdel", arity=3, flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.AT_ONCE, key_access=("RW DELETE",))
def ft_sugdel(call: Call) -> Reply:
    name, key = call.argv[1], sort_key(call.argv[2])
    record = call.db.typed(name, RecordType.SUGGESTIONS)
    if record is None or not (dictionary := Dictionary(call.db, record)).remove(key):
        return 0
    dictionary.save(name)
    call.db.notify(events.MODULE, b"ft.sugdel", name)
    if not dictionary.count:
        call.db.notify(events.GENERIC, b"del", name)
    return 1


@manual("""
    FT.SUGLEN key
    Returns the number of suggestions in a dictionary.
    since: 8.0.0, complexity: O(1)
    example: FT.SUGLEN suggestions
    large: FT.SUGLEN suggestions
""")
@_command("ft.suglen", arity=2, flags=Flag.READONLY, key_access=("RO",))
def ft_suglen(call: Call) -> Reply:
    record = call.db.read_typed(call.argv[1], RecordType.SUGGESTIONS)
    return 0 if record is None else Dictionary(call.db, record).count
