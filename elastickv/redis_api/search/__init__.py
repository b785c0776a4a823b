"""Search indexes over hashes and JSON documents (docs/decisions/0123-search.md).

Each package imports only those below it:

aggregation  the steps of FT.AGGREGATE, and its cursors
execution    finds, scores and orders the documents that match a query
segments     the immutable, searchable form of many rows
rows         what a write adds to its own log entry; the records of an index
query        parses queries, and splits texts into words
schema       the definitions of indexes

Only `execution` and `segments` import numpy. Code outside of them gets them from `loading`.
"""
