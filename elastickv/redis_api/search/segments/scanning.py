"""Finds a term in the texts of unsealed rows without inverting them.

During a load, each query meets new rows. Scanning them for a few words takes a fraction of the time of an inversion.
"""

from __future__ import annotations

from collections.abc import Collection
from itertools import filterfalse
from typing import Final

import numpy as np

from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.redis_api.search.analysis.stemming import common_prefix, stems_of
from elastickv.redis_api.search.analysis.tokenizer import spaced
from elastickv.redis_api.search.rows.content import TEXT_SEPARATOR
from elastickv.redis_api.search.schema.definition import CHINESE, Definition
from elastickv.redis_api.search.schema.letters import folded, lowered
from elastickv.redis_api.search.segments.arrays import EMPTY_ARRAY, Array
from elastickv.redis_api.search.segments.postings import Page
from elastickv.thresholds import THRESHOLDS

_BETWEEN_ROWS: Final = b" %b " % TEXT_SEPARATOR
_ASCII_FACTOR: Final = 8
"""This many times more text is prepared without a pause if it is ASCII."""
_NO_TERMS: Final = Page([], EMPTY_ARRAY, EMPTY_ARRAY, EMPTY_ARRAY, EMPTY_ARRAY)


def _joined(definition: Definition, texts: list[bytes]) -> bytes:
    """Return all words in lower case, each between spaces. Return b"" if the texts need more care than that."""
    if definition.language_field is not None or definition.language == CHINESE:
        return b""
    is_ascii = all(map(bytes.isascii, texts))
    if sum(map(len, texts)) > THRESHOLDS.text_piece_bytes * (_ASCII_FACTOR if is_ascii else 1):
        return b""
    text = _BETWEEN_ROWS.join([b"", *texts, b""])
    if b"\\" in text or text.count(TEXT_SEPARATOR) != len(texts) + 1:
        return b""
    text = spaced(text.lower() if is_ascii else lowered(text))
    return text if is_ascii or folded(text) == text else b""


class TextScanner:
    """The texts of one field."""

    def __init__(self, definition: Definition, texts: list[bytes], doc_ids: Array) -> None:
        self._definition = definition
        self._text = _joined(definition, texts)
        self._doc_ids = doc_ids
        self._scans = 0

    def page_of(self, view: View, term: bytes, is_stem: bool) -> Page | None:
        """Return a page that has only this term, or no term. Return None if the rows must be inverted instead."""
        self._scans += 1
        prefix = common_prefix(self._definition.language, term) if is_stem else term
        if not (self._text and prefix) or TEXT_SEPARATOR in term or self._scans > THRESHOLDS.scanned_terms:
            return None
        view.count(len(self._text) // THRESHOLDS.bytes_per_unit)
        starts = self._starts_of(prefix if is_stem else term + b" ")
        if len(starts) > THRESHOLDS.scanned_words:
            return None
        view.count(len(starts) // 2)
        text = self._text
        words = [text[start : text.index(b" ", start)] for start in starts]
        terms = stems_of(self._definition.language, words) if is_stem and words else words
        found = {
            start: word
            for start, word, its_term in zip(starts, words, terms, strict=True)
            if its_term == term and word not in self._definition.stop_words
        }
        return self._page(view, term, found, set(found.values())) if found else _NO_TERMS

    def _starts_of(self, prefix: bytes) -> list[int]:
        """Return the offsets of the words with this prefix, but only one more than `scanned_words`."""
        starts: list[int] = []
        start, find, needle = 0, self._text.find, b" " + prefix
        while len(starts) <= THRESHOLDS.scanned_words and (start := find(needle, start) + 1):
            starts.append(start)
        return starts

    def _page(self, view: View, term: bytes, starts: Collection[int], forms: set[bytes]) -> Page | None:
        """Split only the rows around `starts` into words. `forms` are the words that stand for the term."""
        text, is_stop_word = self._text, self._definition.stop_words.__contains__
        rows, freqs, positions = [], [], []
        row, end = -1, 0
        for start in starts:
            if start > end:
                row += text.count(TEXT_SEPARATOR, end, start)
                begin, end = text.rindex(TEXT_SEPARATOR, end, start) + 1, text.index(TEXT_SEPARATOR, start)
                if end - begin > THRESHOLDS.text_piece_bytes:
                    return None
                view.count(2 + (end - begin) // 32)
                words = filterfalse(is_stop_word, text[begin:end].split())
                in_row = [position for position, word in enumerate(words) if word in forms]
                rows.append(row)
                freqs.append(len(in_row))
                positions += in_row
        reached("a word is found in rows that are not inverted")
        return Page([term], np.array([0, len(rows)]), self._doc_ids[rows], np.array(freqs), np.array(positions))
