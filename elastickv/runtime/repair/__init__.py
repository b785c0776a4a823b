"""How a member gets intact and current data again after a fault, or after a long absence.

catching_up        follows the members that are behind, and tells how long each may stay away
old_entries        paces the leader's reads of old log entries
backpressure       lets a follower take old entries only as fast as it can flush them
preview            takes changes of members and users from the entries that wait meanwhile
snapshots          sends snapshots, and installs received ones
outgoing_snapshot  reads a snapshot from the state while it is sent
making_room        deletes a follower's state if the snapshot does not fit beside it
stragglers         finds the members that cannot catch up
healing            takes a damaged state out of use
damaged_log        removes a record that cannot be read from the log
emergency_stop     stops the node after an unexpected error
"""
