"""What the clients of all APIs share.

time_sharing  limits their time in one turn of the event loop
outages       decides what happens to the write of a client that leaves
"""
