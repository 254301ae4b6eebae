"""Runs a user's application under faults and records what happens to its records."""
