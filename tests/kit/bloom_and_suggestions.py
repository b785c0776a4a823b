"""A model of Bloom filters and of suggestions, written from docs/bloom.md and docs/autocomplete.md.

A filter is an exact set. That is right for a few fixed items, of which none is a false positive.
"""

from math import sqrt
from struct import pack, unpack

from rapidfuzz.distance import Levenshtein

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import OK


def single(number):
    return unpack("f", pack("f", number))[0]


def execute_on_filter(bloom: dict, name: str, arguments: list[str]):
    """Change `bloom`, which is empty if the key does not exist, and return the reply."""
    items = bloom.get("items", [])

    def add(item):
        if item in items:
            return False
        if len(items) == bloom.get("limit"):
            return RedisError(b"ERR non scaling filter is full")
        items.append(item)
        bloom["items"] = items
        return True

    match name:
        case "BF.RESERVE" if bloom:
            return RedisError(b"ERR item exists")
        case "BF.RESERVE":
            bloom.update(items=[], limit=int(arguments[1]) if "NONSCALING" in arguments else None)
            return OK
        case "BF.ADD":
            return add(arguments[0])
        case "BF.MADD" | "BF.INSERT":
            return [add(item) for item in arguments[arguments.index("ITEMS") + 1 if name == "BF.INSERT" else 0 :]]
        case "BF.EXISTS":
            return arguments[0] in items
        case "BF.MEXISTS":
            return [item in items for item in arguments]
    assert name == "BF.CARD"
    return len(items)


def execute_on_dictionary(entries: dict, name: str, arguments: list[str]):
    """Change `entries`, which has a score and a payload for each suggestion, and return the reply."""
    if name == "FT.SUGLEN":
        return len(entries)
    text, *options = arguments
    if name == "FT.SUGDEL":
        return int(entries.pop(text, None) is not None)
    if name == "FT.SUGADD":
        score, payload = entries.get(text, (0, None))
        score = single(single(float(options[0])) + (score if "INCR" in options else 0))
        entries[text] = [score, options[-1] if "PAYLOAD" in options else payload]
        return len(entries)
    ranks = {each: _rank(each.casefold(), entries[each][0], text.casefold(), "FUZZY" in options) for each in entries}
    found = [each for each in entries if ranks[each] is not None]
    found.sort(key=lambda each: (-ranks[each], each.casefold(), each != each.casefold(), each))
    reply = []
    for each in found[: int(options[-1]) if "MAX" in options else 5]:
        payload = entries[each][1]
        reply += [each.encode()] + [single(ranks[each])] * ("WITHSCORES" in options)
        reply += [payload and payload.encode()] * ("WITHPAYLOADS" in options)
    return reply


def _rank(text, score, prefix, fuzzy):
    if text == prefix:
        return 2.0**31
    rank = score / sqrt(1 + max(0, len(text) - len(prefix)))
    if text.startswith(prefix):
        return rank
    is_near = fuzzy and any(Levenshtein.distance(text[:end], prefix) == 1 for end in range(len(text) + 1))
    return rank / 8 if is_near else None


def draw_for_dictionary(rng, letters: str, longest: int) -> list[str]:
    """Return a command without its key."""

    def some(*options):
        return [word for option in options if rng.random() < 0.4 for word in option.split()]

    text = "".join(rng.choices(letters, k=rng.randint(1, longest)))
    score = str(rng.choice([1, 1, len(text), rng.randint(-20, 100) / 10]))
    commands = [
        ["FT.SUGADD", text, score, *some("INCR", f"PAYLOAD p{rng.randrange(100)}")],
        ["FT.SUGDEL", text],
        ["FT.SUGGET", text[1:], *some("FUZZY", "WITHSCORES", "WITHPAYLOADS", f"MAX {rng.randint(1, 30)}")],
        ["FT.SUGLEN"],
    ]
    return rng.choices(commands, [8, 4, 7, 1])[0]
