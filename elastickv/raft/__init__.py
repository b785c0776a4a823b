"""The Raft protocol, without I/O.

This package uses no clock, threads or sockets: the caller passes the time, a random generator and the received
messages, and the core returns the work to do (`Ready`). It follows Ongaro's thesis ("Consensus: Bridging Theory and
Practice", 2014), with the extensions of etcd's raft: pre-vote, check-quorum, ReadIndex, flow control, joint consensus,
learners.
"""
