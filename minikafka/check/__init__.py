"""`minikafka check`: finds the records that an application loses or repeats, and the cause."""
