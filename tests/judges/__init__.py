"""The judges, which compare what minikafka reports with a truth from another source.

`python -m tests.judges` lists them, and docs/maintainers/judges.md explains each one.
"""
