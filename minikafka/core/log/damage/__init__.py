"""Finds damage in the files of a log, and sets it aside."""
