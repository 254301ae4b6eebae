"""Changes topics, voters, quotas and ACLs with the requests of Kafka's admin client."""
