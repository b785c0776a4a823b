"""The parts of `elastickv demo`: its directory, its ports, the processes of its nodes, and the sample data."""
