"""Strings. `Database` sets and gets whole ones itself, because these are the most frequent commands."""
