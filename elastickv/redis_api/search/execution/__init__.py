"""Executes a parsed query.

searcher      the entry: the matches of a query, without the documents that have expired
fusion        ranks the results of a text search and a vector search together
profiling     a searcher that measures its work
highlighting  marks the words of a query in a text, and cuts fragments from it
vocabulary    the words and tags that live documents have
spelling      suggests words for those that no document has
expiry        hides what has expired
due_rows      the rows whose deadlines have passed
ordering      the first matches by score, by a field or by a distance
scorers       the formulas of BM25, TFIDF and the other scorers
scoring       adds up the scores of a query's terms
matching      the documents of a segment that match a node
proximity     phrases, SLOP and INORDER, and the distances between words
stop_phrases  the documents that have a stop word
geometry      the documents whose shapes have a relation to another shape
terms         the postings of a word, a prefix or another pattern
distances     KNN and ranges of vectors, exactly
estimates     the candidates of an approximate KNN
context       what these share during one query
"""
