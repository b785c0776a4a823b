"""Administration of a cluster through the gRPC service RaftAdmin.

changes.py changes members and the leader, cluster.py combines the status of all nodes, notices.py finds what needs
attention, playbooks.py words the commands that help, and client.py calls one node.
"""
