"""What the Redis servers of the members tell each other, and the topology that Sentinel and Cluster clients see."""
