"""FT.TAGVALS."""

from __future__ import annotations

from collections.abc import Collection

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import Members
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.search.analysis.tokenizer import shown_tag
from elastickv.redis_api.search.commands.access import (
    default_options,
    find_index,
    run_query,
    search_command,
)
from elastickv.redis_api.search.expressions.effort import VALUE_BYTES
from elastickv.redis_api.search.schema.definition import TAG
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import Reply
from elastickv.redis_api.values.paced_sorting import paced_sorted


@manual("""
    FT.TAGVALS index:string field
    Returns the distinct tags of a field, in lower case unless the field is CASESENSITIVE.
    since: 8.0.0, complexity: O(N) for N documents
    example (linear): FT.TAGVALS index tag
    large: FT.TAGVALS index tag
""")
@search_command("ft.tagvals", arity=3)
def ft_tagvals(call: Call) -> Reply:
    index = find_index(call, call.argv[1])
    field = index.definition.by_name.get(call.argv[2])
    if field is None or field.type != TAG:
        raise RedisError(b"No such field" if field is None else b"Not a tag field")
    context = run_query(call, index, b"*", default_options(call)).context
    from elastickv.redis_api.search.execution.vocabulary import distinct_tags

    size = 0

    def note_tags(tags: Collection[bytes]) -> None:
        nonlocal size
        call.will_reply(size := size + VALUE_BYTES * len(tags) + sum(map(len, tags)))

    tags = distinct_tags(context, field, note_tags) if field.is_searchable else []
    return Members(paced_sorted(call.view, [shown_tag(tag) for tag in call.view.counted(tags)]))
