"""Checks the files of a log at the start of a broker, and afterwards."""
