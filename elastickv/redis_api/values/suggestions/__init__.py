"""Dictionaries of suggestions for autocomplete (docs/autocomplete.md).

kind        DUMP, RESTORE, MEMORY USAGE and the tools
completion  finds the best suggestions for a prefix
dictionary  the stored B+ tree, and the payloads
nodes       one node of that tree
entries     sort keys, scores and limits
"""
