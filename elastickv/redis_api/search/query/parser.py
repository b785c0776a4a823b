"""Parses a query such as `@title:(red shoes) -@state:{sold} @price:[10 50]`.

The dialects differ in how far operators reach:

    query            dialect 1            dialect 2
    a b | "c" d      (a b | "c") d        (a b) | ("c" d)
    -a b             -(a b)               (-a) b
    @title:a b       @title:(a b)         (@title:a) b
    @title:a | b     @title:(a | b)       (@title:a) | b
    'a b'            a b                  "a b"

Dialects 3 and 4 have the syntax of dialect 2.

A part that consists of bare stop words is None, and its parent leaves it out. No other condition may vanish.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.analysis.tokenizer import (
    WORD,
    escaped,
    split_word,
    unescaped,
    words_in_language,
)
from elastickv.redis_api.search.query import conditions
from elastickv.redis_api.search.query.nodes import (
    And,
    Keys,
    Missing,
    Node,
    Not,
    Optional,
    Or,
    PatternKind,
    Query,
    StopPhrase,
    VectorQuery,
    Word,
    nodes_in,
)
from elastickv.redis_api.search.query.options import PHONETIC_EXPANDER, STEM_EXPANDER, SYNONYM_EXPANDER, QueryOptions
from elastickv.redis_api.search.query.scanner import MAX_TERMS, Scanner, form_with_stars
from elastickv.redis_api.search.schema.arguments import Arguments, real_number, shown, whole_number
from elastickv.redis_api.search.schema.definition import CHINESE, GEO, NUMERIC, TAG, TEXT, VECTOR, Definition, Field
from elastickv.redis_api.search.schema.letters import lowered
from elastickv.redis_api.search.schema.syntax import MAX_WEIGHT

MAX_DEPTH: Final = 64

_TERM: Final = re.compile(rb"(\*)?(\$)?(%b)(\*)?" % WORD)
_NUMBER_SIGN: Final = re.compile(rb"-(?=\d++(?!%b))" % WORD)
"""The minus of `-20` does not negate, unlike that of `-4x4`."""
_WITH_NUMBER: Final = re.compile(
    rb"(?P<text>(?:%(sign)b|(?=\d++\.\d)|(?=(?:%(word)b[-.])*?%(word)b-\d))%(word)b(?>(?:[-.]%(word)b)*))(?P<star>\*)?"
    % {b"word": WORD, b"sign": _NUMBER_SIGN.pattern}
)
"""`-20`, `1.5`, `covid-19` or `2024-01-15`."""
_MAX_NUMBER_BYTES: Final = 256
_UNSETTLED_WORDS: Final = 32
"""The characters that follow a Chinese prefix may change how so many of its last words are split."""
_find_spaced_parts: Final = re.compile(rb"(?:[^\s\\]|\\.)+", re.DOTALL).findall
_PLAIN_WORD: Final = re.compile(rb"(?!ismissing\s*\(|w')(?:\$|%b)?%b(?!\*|\s*+=>)" % (_NUMBER_SIGN.pattern, WORD))
_FUZZY: Final = re.compile(rb"(%%{1,3})\s*(\$)?(%b)\s*\1" % WORD)
_WILDCARD: Final = re.compile(rb"w'((?>(?:[^'\\]++|\\.)*))'", re.DOTALL)
_PHRASE: Final = re.compile(rb""""((?>(?:[^"\\]++|\\.)*))"|(?<!\w)'((?>(?:[^'\\]++|\\.)*))'(?!\w)""", re.DOTALL)
_MISSING: Final = re.compile(rb"ismissing\s*\(\s*@(%b)\s*\)" % WORD, re.IGNORECASE)
_AFTER_FIELD: Final = re.compile(rb"\s*(:|\|@?|==|!=|<=?|>=?)")
_BEFORE_ATTRIBUTES: Final = re.compile(rb"\s*+=>\s*+\{")
_ATTRIBUTE: Final = re.compile(rb"\s*+(?:\$(\w+)\s*:\s*([^;}\s]+)\s*+;?|\})")
_ENDS_OF_SEQUENCE: Final = (b"", b")", b"|", b"=")


Synonyms = Callable[[bytes], list[bytes]]


def parse_query(
    text: bytes,
    definition: Definition,
    options: QueryOptions,
    work: Callable[[int], None],
    synonyms: Synonyms = lambda word: [],
) -> Query:
    """`work` counts the steps of parsing. Raises RedisError."""
    return _Parser(Scanner(text, definition, options, work), synonyms).query()


def _text_of_last(words: list[bytes], text: bytes) -> bytes:
    """Return the end of the text that has these, its last words."""
    start = len(text)
    for word in reversed(words):
        start = text.rindex(word, 0, start)
    return text[start:]


class _Parser:
    def __init__(self, scanner: Scanner, synonyms: Synonyms) -> None:
        self._synonyms = synonyms
        self._scanner = scanner
        self._options = options = scanner.options
        self._language = options.language or scanner.definition.language
        self._expanders = () if options.verbatim else options.expanders
        self._is_old = options.dialect == 1
        self._stop_words = frozenset() if options.keeps_stop_words else scanner.definition.stop_words
        self._default_fields = [
            field
            for field in scanner.definition.text_fields
            if options.in_fields is None or field.name in options.in_fields
        ]
        self._fields = self._default_fields
        """Where words are searched at the present position."""
        self._depth = 0
        self._vectors: list[VectorQuery] = []

    def query(self) -> Query:
        scanner, options = self._scanner, self._options
        root = (self._expression() if scanner.peek() else None) or Or()
        nearest = None
        if scanner.accept(b"=>"):
            if not scanner.accept(b"["):
                raise scanner.error(b"expected [KNN after =>")
            nearest = conditions.nearest(scanner)
            self._vectors.append(nearest)
            self._with_attributes(nearest)
        if scanner.peek():
            raise scanner.error(b"expected the end of the query")
        filters = [conditions.in_brackets(scanner, name, words) for name, *words in options.ranges]
        if options.in_keys is not None:
            filters.append(Keys(options.in_keys))
        return Query(
            And([root, *filters]) if filters else root, nearest, self._distances(), scanner.has_terms, scanner.shapes
        )

    def _distances(self) -> dict[bytes, VectorQuery]:
        named: dict[bytes, VectorQuery] = {}
        for near in self._vectors:
            if near.name in named or near.name in self._scanner.definition.by_name:
                raise RedisError(b"ERR the name %b of a distance is already in use" % shown(near.name))
            if near.name:
                named[near.name] = near
        return named

    # operators

    def _joined(self, kind: type[And] | type[Or], parts: list[Node | None]) -> Node | None:
        children = [part for part in parts if part is not None]
        if len(children) < 2:
            return children[0] if children else None
        return Or(children) if kind is Or else And(children, self._options.slop, self._options.in_order)

    def _expression(self) -> Node | None:
        return self._sequence() if self._is_old else self._union(self._sequence)

    def _union(self, read_part: Callable[[], Node | None]) -> Node | None:
        parts = [read_part()]
        while self._scanner.accept(b"|"):
            parts.append(read_part())
        return self._joined(Or, parts)

    def _sequence(self) -> Node | None:
        parts: list[Node | None] = []
        while not parts or self._scanner.peek() not in _ENDS_OF_SEQUENCE:
            fields = self._fields  # in dialect 1, `@field:` holds for the rest of its union
            parts.append(self._union(self._unary) if self._is_old else self._unary())
            self._fields = fields
        return self._joined(And, parts)

    def _unary(self) -> Node | None:
        self._depth += 1
        if self._depth > MAX_DEPTH:
            raise RedisError(b"ERR a query may be nested %d levels deep at most" % MAX_DEPTH)
        sign = self._scanner.peek()
        node: Node | None
        if sign == b"~" or (sign == b"-" and not _NUMBER_SIGN.match(self._scanner.text, self._scanner.at)):
            self._scanner.at += 1
            child = self._unary()
            node = None if child is None else Not(child) if sign == b"-" else Optional(child)
        else:
            node = self._with_attributes(self._primary(sign))
        self._depth -= 1
        return node

    def _primary(self, sign: bytes) -> Node | None:
        scanner = self._scanner
        if sign == b"(":
            scanner.at += 1
            node = self._expression()
            if not scanner.accept(b")"):
                raise scanner.error(b"expected )")
            return node
        if sign == b"@":
            scanner.at += 1
            return self._with_field()
        if found := scanner.match(_MISSING):
            return self._missing(unescaped(found[1]))
        if not (self._is_old and _PLAIN_WORD.match(scanner.text, scanner.at)):
            return self._text()
        words = []
        while scanner.peek() and _PLAIN_WORD.match(scanner.text, scanner.at):
            words.append(self._text())
        return self._joined(And, words)

    def _with_attributes(self, node: Node | None) -> Node | None:
        """`=> { $weight: 2; $slop: 1 }`"""
        scanner = self._scanner
        if not scanner.match(_BEFORE_ATTRIBUTES):
            return node
        while (found := scanner.expect(_ATTRIBUTE, b"$name: value, or }"))[1]:
            name, value = found[1].upper(), scanner.value(found[2])
            if name == b"WEIGHT":
                (node or Or()).weight *= real_number(value, b"$weight", 0, MAX_WEIGHT)
            elif name == b"PHONETIC":
                self._set_phonetic(
                    node or Or(), Arguments([value]).choice(b"$phonetic", (b"TRUE", b"FALSE")) == b"TRUE"
                )
            elif name == b"SLOP":
                slop = whole_number(value, b"$slop", -1)
                if isinstance(node, And):
                    node.slop = None if slop < 0 else slop
            elif name == b"INORDER":
                in_order = Arguments([value]).choice(b"$inorder", (b"TRUE", b"FALSE")) == b"TRUE"
                if isinstance(node, And):
                    node.in_order = in_order
            elif isinstance(node, VectorQuery):
                conditions.set_vector_option(node, name, unescaped(value))
            else:
                raise RedisError(b"ERR the attribute %b is not supported here" % shown(b"$" + found[1]))
        return node

    def _set_phonetic(self, root: Node, is_wanted: bool) -> None:
        """Apply `$phonetic`. An attribute follows its words, so `false` removes the sounds that they already have."""
        for node in nodes_in(root):
            self._scanner.work(1)
            if is_wanted and isinstance(node, Word) and not any(field.phonetic for field in node.fields):
                raise RedisError(b"ERR $phonetic needs a field with PHONETIC")
            if not is_wanted and isinstance(node, Or):
                node.children = [
                    child
                    for child in node.children
                    if not (isinstance(child, Word) and child.pattern.form is PatternKind.PHONETIC)
                ]

    # fields

    def _with_field(self) -> Node | None:
        scanner = self._scanner
        names = [scanner.name(b"the name of a field")]
        while (sign := scanner.expect(_AFTER_FIELD, b": after the name of a field")[1]).startswith(b"|"):
            scanner.count_term()
            names.append(scanner.name(b"the name of a field"))
        if sign == b":" and scanner.peek() not in (b"{", b"["):
            return self._in_text_fields(names)
        if len(names) > 1:
            raise scanner.error(b"only TEXT fields can be joined with |")
        if sign != b":":
            return conditions.comparison(scanner, names[0], sign)
        scanner.at += 1
        if scanner.text[scanner.at - 1] == ord("{"):
            return conditions.tags(scanner, names[0])
        node = conditions.in_brackets(scanner, names[0], conditions.bracket_words(scanner))
        if isinstance(node, VectorQuery):
            self._vectors.append(node)
        return node

    def _in_text_fields(self, names: list[bytes]) -> Node | None:
        outer = self._fields
        found = [self._scanner.field(name, TEXT) for name in dict.fromkeys(names)]
        in_fields = self._options.in_fields
        self._fields = [
            field for field in found if field is not None and (in_fields is None or field.name in in_fields)
        ]
        node = self._unary()
        if not self._is_old:
            self._fields = outer
        return node

    def _missing(self, name: bytes) -> Node:
        self._scanner.count_term()
        field = self._scanner.definition.by_name.get(name)
        if field is None:
            raise self._scanner.unusable(name, TEXT, TAG, NUMERIC, GEO, VECTOR)
        if b"INDEXMISSING" not in field.flags:
            raise RedisError(b"ERR ismissing needs `INDEXMISSING` in the definition of the field %b" % shown(name))
        return Missing(field)

    # words

    def _text(self) -> Node | None:
        scanner = self._scanner
        if found := scanner.match(_WILDCARD):
            return self._word(PatternKind.WILDCARD, lowered(scanner.quoted(found[1])))
        if found := scanner.match(_WITH_NUMBER, _MAX_NUMBER_BYTES):
            return self._with_number(found["text"], is_prefix=bool(found["star"]))
        if found := scanner.match(_TERM):
            return self._term(
                found[3], bool(found[2]), form_with_stars(bool(found[1]), bool(found[4]), self._word_form())
            )
        if found := scanner.match(_PHRASE):
            return self._phrase(scanner.quoted(found[1] or found[2] or b""))
        if found := scanner.match(_FUZZY):
            return self._term(found[3], bool(found[2]), PatternKind.FUZZY, len(found[1]))
        if scanner.accept(b"*"):
            scanner.count_term()
            return And()
        if scanner.accept(b"'"):  # an apostrophe
            return None
        if scanner.peek() == b'"':
            raise scanner.error(b"the phrase lacks its closing quote")
        raise scanner.error(b"expected a word, a phrase, ( or @field; escape punctuation with a backslash")

    def _word_form(self) -> PatternKind:
        has_stems = STEM_EXPANDER in self._expanders and any(field.has_stems for field in self._fields)
        return PatternKind.STEM if has_stems else PatternKind.EXACT

    def _word(self, form: PatternKind, text: bytes, distance: int = 0, fields: list[Field] | None = None) -> Word:
        return Word(self._fields if fields is None else fields, self._scanner.pattern(form, text, distance))

    def _term(self, word: bytes, is_parameter: bool, form: PatternKind, distance: int = 0) -> Node | None:
        texts = [lowered(text) for text in (self._scanner.spellings(word) if is_parameter else [unescaped(word)])]
        if form in (PatternKind.EXACT, PatternKind.STEM) and texts[0] in self._stop_words:
            return self._stop_phrase(texts[:1]) if is_parameter else None
        read_word = self._chinese if self._language == CHINESE else self._expanded
        node = self._joined(Or, [read_word(form, text, distance) for text in texts])
        return Or() if node is None and is_parameter else node

    def _chinese(self, form: PatternKind, text: bytes, distance: int) -> Node | None:
        """A document must have all words of the text. Only the last word is a prefix. Mere punctuation is None."""
        if form not in (PatternKind.EXACT, PatternKind.STEM, PatternKind.PREFIX):
            return self._word(form, text, distance)
        words: list[bytes] = []
        for pieces in split_word(text, CHINESE):
            self._scanner.work(2 * len(pieces))
            words += pieces[: MAX_TERMS + 1 - len(words)]
        if form is not PatternKind.PREFIX:
            synonyms = self._synonyms_of(text) if len(words) > 1 else []
            return self._joined(Or, [self._joined(And, [*self._whole_words(words)]), *synonyms])
        if not words:
            return None
        settled, unsettled = words[:-_UNSETTLED_WORDS], words[-_UNSETTLED_WORDS:]
        usual = self._joined(And, [*self._whole_words(unsettled[:-1]), self._word(form, words[-1])])
        others = self._other_readings(escaped(_text_of_last(unsettled, text)), words[-1])
        return self._joined(And, [*self._whole_words(settled), self._joined(Or, [usual, *others])])

    def _whole_words(self, words: list[bytes]) -> list[Node]:
        return [self._expanded(self._word_form(), word, 0) for word in words if word not in self._stop_words]

    def _other_readings(self, text: bytes, last_word: bytes) -> list[Node]:
        """Return the readings of a Chinese prefix in which another end of the text is the unfinished word.

        The dictionary knows only whole words. So it splits 巧克, the beginning of 巧克力, and it joins 研究生, the
        beginning of the two words 研究 and 生命."""
        if self._language != CHINESE or text.isascii():
            return []
        from elastickv.redis_api.search.analysis.chinese import unfinished_words

        return [
            self._up_to_prefix(self._words_of(text.removesuffix(end)), end, is_implied=True)
            for end in unfinished_words(text)
            if end != last_word
        ]

    def _up_to_prefix(self, before: list[bytes], last: bytes, *, is_implied: bool = False) -> Node:
        """Return successive words, of which the last is a prefix."""
        pattern = self._scanner.pattern
        children: list[Node] = [
            Word(self._fields, pattern(PatternKind.EXACT, word), is_implied)
            for word in before
            if word not in self._stop_words
        ]
        prefix = self._word(PatternKind.PREFIX, last)
        return And([*children, prefix], 0, True) if children else prefix

    def _expanded(self, form: PatternKind, text: bytes, distance: int) -> Node:
        """Return a word, or its union with its synonyms and the words that sound like it."""
        word = self._word(form, text, distance)
        if form is not PatternKind.STEM and form is not PatternKind.EXACT:
            return word
        others = self._synonyms_of(text)
        if PHONETIC_EXPANDER in self._expanders and (fields := [field for field in self._fields if field.phonetic]):
            others.append(self._word(PatternKind.PHONETIC, text, fields=fields))
        return Or([word, *others]) if others else word

    def _synonyms_of(self, text: bytes) -> list[Node]:
        synonyms = self._synonyms(text) if SYNONYM_EXPANDER in self._expanders else ()
        return [
            self._successive(words)
            for synonym in synonyms
            if synonym not in self._stop_words
            for words in self._readings_of(synonym)
        ]

    def _readings_of(self, synonym: bytes) -> list[list[bytes]]:
        """Return the successive words that a document may have for a synonym, depending on what it escapes.

        Without its punctuation, `wi-fi` is still a phrase, but `c++` would be just another word."""
        self._scanner.work(8)
        parts = map(unescaped, _find_spaced_parts(synonym))
        with_punctuation = [word for part in parts for words in split_word(part, self._language) for word in words]
        without = self._words_of(synonym)
        readings = [without if len(without) > 1 else [], with_punctuation, [unescaped(synonym)]]
        return [words for at, words in enumerate(readings) if any(words) and words not in readings[:at]]

    def _with_number(self, text: bytes, is_prefix: bool) -> Node:
        """Documents have the words of such a text one after the other, or as one word if they escape its signs."""
        whole, words = lowered(unescaped(text)), self._words_of(text)
        if not is_prefix:
            one_word = Word(self._fields, self._scanner.pattern(PatternKind.EXACT, whole, 0), is_implied=True)
            return Or([self._successive(words), one_word, *self._synonyms_of(whole)])
        others = self._other_readings(text, words[-1])
        return Or([self._up_to_prefix(words[:-1], words[-1]), self._word(PatternKind.PREFIX, whole), *others])

    def _phrase(self, text: bytes) -> Node:
        if not text:
            fields = [field for field in self._fields if b"INDEXEMPTY" in field.flags]
            for field in () if fields else self._fields:
                conditions.check_empty(field)
            return self._word(PatternKind.EXACT, b"", fields=fields)
        words = self._words_of(text)
        return self._successive(words) if words else Or()

    def _words_of(self, text: bytes) -> list[bytes]:
        words: list[bytes] = []
        for size, piece in words_in_language(text, self._language):
            self._scanner.work(size >> 4)
            words += piece[: MAX_TERMS + 1 - len(words)]
        return words

    def _successive(self, words: list[bytes]) -> Node:
        """As in Redis, a stop word between other words is skipped. At either end, that would drop a condition."""
        children: list[Node] = []
        for word in words:
            if word in self._stop_words:
                self._scanner.count_term()
            else:
                children.append(self._word(PatternKind.EXACT, word))
        if words[0] in self._stop_words or words[-1] in self._stop_words:
            children.append(self._stop_phrase(words))
        return children[0] if len(children) == 1 else And(children, 0, True)

    def _stop_phrase(self, words: list[bytes]) -> Node:
        self._scanner.count_walk(0)
        return StopPhrase(self._fields, words)
