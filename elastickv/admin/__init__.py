"""Administration of a cluster through the gRPC service RaftAdmin.

changes.py changes members and the leader, cluster.py combines the status of all nodes, notices.py and examination.py
find what needs attention, catalog.py says what to do about it, playbooks.py words the commands that help, advice.py
keeps those that can work now, and client.py calls one node.
"""
