"""Quotas of clients: how fast they may produce, fetch, change topics and connect."""
