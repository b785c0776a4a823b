"""Segments: successive rows in a form that numpy can search. The *doc IDs* of a segment count its documents from 0.

segment     what every segment offers, and its components: columns and term dictionaries
postings    term dictionaries with their postings, and how they are merged
vectors     the scalar and the binary quantization of vectors
unsealed    rows that are inverted in memory when a query needs them
scanning    finds a few words in such rows without inverting them
stored      reads a sealed segment
serializer  writes the live documents of several segments in the stored format
opening     all segments of an index, with their deleted documents
statistics  what some scorers compute from the postings of a segment
outdated    replaces the segments of an older version
writer      sealing and merging, from the first record to the switch of the manifest
"""
