"""The metadata quorum: elects its leader, the controller, and commits metadata batches."""
