"""Certificates for tests, and the names in certificates."""
