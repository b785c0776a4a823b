"""The definitions of indexes: what FT.CREATE accepts, and what it means."""
