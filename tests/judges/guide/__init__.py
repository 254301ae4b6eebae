"""Judges the tests that the guide prints: they must fail for services with planted bugs, and pass for correct ones."""
