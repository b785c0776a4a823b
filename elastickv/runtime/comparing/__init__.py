"""The parts of the regular comparison of the data, which `runtime.comparisons` connects.

records      what the log, the state and the messages contain
reading      calculates a member's digest of one range
leading      begins comparisons, collects the digests, and chooses the next range
"""
