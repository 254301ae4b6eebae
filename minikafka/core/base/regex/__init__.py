"""Regular expressions that users write for Kafka, whose syntax is not Python's.

`machine.py` matches in linear time. `java_pattern.py` parses Java's syntax for it, and
`core/groups/re2.py` the syntax of RE2.
"""
