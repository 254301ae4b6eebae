"""The methods that inject faults into brokers, the network and single requests.

The methods for brokers and the network validate a call and pass it to the cluster's `Hosting`,
so they work both on sockets and in a simulation. `minikafka/faults/` defines the faults as
values.
"""
