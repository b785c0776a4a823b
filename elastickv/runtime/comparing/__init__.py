"""The regular comparison of the members' data.

comparisons  takes part in it on every member, and judges the result
records      what the log, the state and the messages contain
reading      calculates a member's digest of one range
leading      begins comparisons, collects the digests, and chooses the next range
"""
