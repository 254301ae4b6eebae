"""Delivering records to the members of share groups, and storing their delivery states."""
