"""Where the brokers of a cluster listen for clients, and how they protect these listeners."""
