"""Histories of clients, and the anomalies in them. Pure."""
