"""Executes a parsed query.

finding    the entry: the matches of a query, without the documents that have expired
expiry     hides what has expired
ordering   the first matches by score, by a field or by a distance
scoring    BM25 and the other scorers
matching   the documents of a segment that match a node
proximity  phrases, SLOP and INORDER
terms      the postings of a word, a prefix or another pattern
distances  KNN and ranges of vectors, exactly
estimates  the candidates of an approximate KNN
search     what these share during one query
"""
