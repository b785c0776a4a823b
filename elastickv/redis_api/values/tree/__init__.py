"""The counted tree, which keeps the order of large sorted sets and of the deadlines of large hashes."""
