"""Which peers this node accepts.

peers      checks the identity of peers, and whether this node is still a member
addresses  tells a member from a copy of it
strangers  remembers callers from other clusters
upgrades   decides which releases can be in one cluster
"""
