"""The query language, and the words of texts."""
