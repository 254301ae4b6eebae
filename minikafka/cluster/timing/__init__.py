"""Advancing the clock of a cluster, and the shorter timeouts for tests."""
