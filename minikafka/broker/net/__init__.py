"""Connections between brokers and from clients: listener, channels, links; only frames."""
