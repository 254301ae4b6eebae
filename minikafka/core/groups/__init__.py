"""Group coordination without I/O: members, partition assignments, and committed offsets."""
