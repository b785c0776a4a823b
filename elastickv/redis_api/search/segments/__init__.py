"""Segments: successive rows in a form that numpy can search. A document has a *position* in its segment.

segment     what every segment offers; the names of its columns and dictionaries
pages       sorted terms with their postings, and how they are merged
vectors     the 8-bit codes and the signs of vectors
unsealed    rows that are inverted in memory when a query needs them
stored      reads a sealed segment
writing     writes one segment from several others
opening     all segments of an index, with their deleted documents
building    sealing and merging, from the first record to the switch of the manifest
"""
