"""The simulator's engine: event loop, network, hosts and disks in virtual time.

The engine does not depend on Kafka's protocol or on the brokers.
"""
