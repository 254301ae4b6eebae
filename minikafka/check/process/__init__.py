"""Runs a program in any language under faults, and checks it by its requests to the brokers."""
