"""Authenticates clients; time, randomness and credentials are arguments."""
