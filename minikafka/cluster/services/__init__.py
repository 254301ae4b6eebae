"""`cluster.service`: the application under test, in processes of its own.

`service.py` has the public classes. Their `Supervisor` owns what lasts for a whole block, and a
`ServiceProcess` for each start, which is a `ProcessFamily` as in `minikafka run` and `minikafka check`.
The processes are started and killed in the caller's thread, so Ctrl-C cannot leave a start under way
in another one. `cluster/open_services.py` lets waits, clusters and pytest find the services.
"""
