"""The expressions of APPLY and FILTER, which aggregations and the FILTER of an index share.

parser  turns a text into a function of a row, which consists of `operators`, `functions` and `dates`
values  the types of values, and their conversions
effort  counts time and memory
"""
