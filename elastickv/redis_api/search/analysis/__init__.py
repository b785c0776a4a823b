"""Turns texts into terms: the tokenizer and the stemmer. Documents and queries pass the same functions."""
