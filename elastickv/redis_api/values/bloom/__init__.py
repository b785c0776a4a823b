"""Bloom filters (docs/bloom.md).

kind      DUMP, RESTORE, MEMORY USAGE and the tools
chunks    the pieces of BF.SCANDUMP and BF.LOADCHUNK
filters   looks up and adds items
shapes    the sizes of sub-filters, and the limits
"""
