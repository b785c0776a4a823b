"""The query language, and the options of queries."""
