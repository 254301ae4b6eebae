"""The streams protocol: members get tasks of a topology from the coordinator. KIP-1071."""
