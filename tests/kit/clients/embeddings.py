"""Embeddings without a model: texts are near each other if they share words.

Programs in other virtual environments import this, too, so it needs only the standard library.
"""

import math
import random
import re
from functools import cache

DIMENSIONS = 128


@cache
def _direction(word):
    """The directions of two words are nearly at right angles."""
    numbers = random.Random(word)
    return [numbers.gauss() for _ in range(DIMENSIONS)]


def embed(text):
    summed = [sum(numbers) for numbers in zip(*map(_direction, re.findall(r"\w+", text.lower())), strict=True)]
    length = math.hypot(*summed)
    return [number / length for number in summed]


def embed_all(texts):
    return [embed(text) for text in texts]


def cosine_distance(one, other):
    return 1 - sum(a * b for a, b in zip(embed(one), embed(other), strict=True))
