"""Creates the cluster, and keeps track of its members.

bootstrap     creates a new cluster, exactly once
membership    connects to the members, and acts on an exclusion
acknowledged  detects members that have lost log entries
zones         replicates the zone of each member
"""
