"""The methods of `Cluster` on a Kafka cluster that runs elsewhere."""
