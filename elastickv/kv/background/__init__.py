"""The background work of the leader, such as expiry, purges and the filling of indexes.

scheduler        runs it, and slows writers down when it falls behind
chores           one kind of such work, with its backlog
steps            one step of a chore
search_priority  lets a search go before a bulk load
"""
