"""Search indexes over hashes and JSON documents (docs/decisions/0123-search.md).

Each package imports only those below it:

commands     the commands that begin with FT
upkeep       the leader's background work: backfills, sealing and the merge policy
aggregation  the steps of FT.AGGREGATE, and its cursors
execution    the searcher, which finds, scores and orders the documents that match a query
segments     the immutable, searchable form of many rows
rows         what a write adds to its own log entry; the records of an index
query        the query parser
expressions  the expressions of APPLY and FILTER
analysis     the tokenizer, stems, phonetic codes and shapes
schema       the definitions of indexes

Only `execution`, `segments` and `analysis.shapes` import numpy. Other code calls `loading.load` before importing them.
"""
