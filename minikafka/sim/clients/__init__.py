"""The simulator's own clients, which send raw Kafka requests."""
