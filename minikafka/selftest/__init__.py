"""`minikafka trial`: workloads, aimed faults and planted bugs that test minikafka itself."""
