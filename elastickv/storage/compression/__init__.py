"""Compresses the records of the database file with zstd (docs/decisions/0135-compression.md).

frames    what a compressed record looks like
catalog   the dictionaries of a file, and how many records need each
packing   decides for each written record whether it is compressed, and keeps the catalog exact
training  takes samples of what is written, and makes dictionaries from them
"""
