"""Measures the verdicts of `minikafka check` against a known truth."""
