"""`minikafka matrix`: what each setting of producer and topic can lose under which fault."""
