"""Bloom filters (docs/bloom.md).

commands  BF.ADD, BF.EXISTS and the others
kind      DUMP, RESTORE, MEMORY USAGE and the tools
chunks    the pieces of BF.SCANDUMP and BF.LOADCHUNK
filters   looks up and adds items
shapes    the sizes of sub-filters, and the limits
"""
