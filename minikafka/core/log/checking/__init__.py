"""Checks a log's files when a broker starts, and afterwards."""
