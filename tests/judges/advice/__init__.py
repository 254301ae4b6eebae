"""Follows the first cure that `minikafka check` gives for a broken service, and checks the service again."""
