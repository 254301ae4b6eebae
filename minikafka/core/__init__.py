"""Formats and rules of Kafka, without I/O, clocks or random numbers."""
