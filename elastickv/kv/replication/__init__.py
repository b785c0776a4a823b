"""How writes reach the log and the state, and how followers serve requests.

executor       proposes batches, and decides when replies may be sent
replicator     what the executor needs from the Raft group
entry_spacing  decides whether an entry may follow those in flight
effects        the encoding of an entry
state_machine  applies committed entries
forwarding     has the leader execute the request of a follower
local_reads    answers reads on a follower
"""
