"""Handles requests to share groups (KIP-932)."""
