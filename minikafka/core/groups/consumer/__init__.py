"""Handles requests to consumer groups (KIP-848), including those of classic members."""
