"""What an administrator can ask of a group. `runtime.control` joins these classes.

base             what all operations have in common
member_changes   adds, promotes and removes members, and finalizes an upgrade
leadership       transfers and confirms the leadership
copies           snapshots, backups, digests and the defragmentation
time_correction  sets the cluster time
"""
