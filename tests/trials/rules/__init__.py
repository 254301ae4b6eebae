"""The rules that only the trials check. Those of every simulation are in `minikafka/sim/rules/`."""
