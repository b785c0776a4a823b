"""FT.SYNUPDATE and FT.SYNDUMP."""

from __future__ import annotations

from elastickv.redis_api.acl.rules import READ, WRITE
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import OK
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.search.commands.access import command, find_index, read_command
from elastickv.redis_api.search.expressions.effort import VALUE_BYTES
from elastickv.redis_api.search.rows.synonyms import add_synonyms, all_synonyms
from elastickv.redis_api.search.schema.arguments import Arguments
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import Flag, Reply


@manual("""
    FT.SYNUPDATE index:string group [SKIPINITIALSCAN] term...
    Adds terms to a synonym group of a search index.
    since: 8.0.0, complexity: O(N) for N terms in the group
    example: FT.SYNUPDATE index group{i} sofa{i} couch{i}
    large: FT.SYNUPDATE index large [s{j}]*{min(n,256)}
    many: FT.CREATE many SCHEMA text TEXT => FT.SYNUPDATE many group [s{j}]*{min(n,256)}
""")
@command("ft.synupdate", arity=-4, flags=Flag.WRITE | Flag.DENYOOM)
def ft_synupdate(call: Call) -> Reply:
    index, arguments = find_index(call, call.argv[1], READ | WRITE), Arguments(call.argv, 3)
    arguments.accept(b"SKIPINITIALSCAN")  # no scan is ever needed
    if not arguments:
        raise RedisError(b"ERR FT.SYNUPDATE needs at least one term")
    add_synonyms(call.view, index, call.argv[2], call.argv[arguments.at :])
    return OK


@manual("""
    FT.SYNDUMP index:string
    Returns each synonym of a search index with the IDs of its groups.
    since: 8.0.0, complexity: O(N) for N synonyms
    example: FT.SYNDUMP index
    large: [FT.SYNUPDATE index g{j} s{j}] ; FT.SYNDUMP index
""")
@read_command("ft.syndump", arity=2)
def ft_syndump(call: Call) -> Reply:
    groups_by_term, size = {}, 0
    for term, groups in all_synonyms(call.view, find_index(call, call.argv[1])):
        groups_by_term[term] = groups
        call.will_reply(size := size + sum(VALUE_BYTES + len(word) for word in (term, *groups)))
    return groups_by_term
