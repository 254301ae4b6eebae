"""This project's own Kafka clients, and the parts that they share."""
