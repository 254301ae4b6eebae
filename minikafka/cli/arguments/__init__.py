"""Reads and explains a command line: parsers of values, their limits, and the layout of the help."""
