"""How a member gets a sound and current state when the log cannot give it one.

snapshots          sends snapshots, and installs received ones
outgoing_snapshot  reads a snapshot from the state while it is sent
making_room        deletes a follower's state if the snapshot does not fit beside it
stragglers         finds the members that cannot catch up
healing            takes a damaged state out of use
"""
