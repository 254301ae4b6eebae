"""Whole clusters: several brokers in one process, with clients, faults and views of the state.

`AsyncCluster` owns the brokers and one part for each job, such as faults, waits or snapshots,
and offers the methods of these parts as its own. `Cluster` offers the same methods to
synchronous code, and runs each call on an event loop in a background thread. `forwarding.py`
does both steps, so that the signature and the docstring of a method are written only once.

The `Hosting` interface separates a cluster from the machines that it runs on. It provides the
network, storage and clock whenever a broker starts, and it carries out faults. `LocalHosting`
does this with the sockets of this process, and the simulator has its own implementation. A test
therefore uses the same methods in real time and in virtual time.

Views such as `leader` and `isr` read the memory of the brokers, so they send no request and
change nothing. A wait checks its condition whenever a broker reports a change, and also at a
short interval, because the condition may depend on a client.

The cluster handles no requests and elects no leaders: after a crash, the remaining brokers have
to detect the failure themselves. `standalone.py` runs one broker in a process of its own, and
`remote/` offers methods of `Cluster` for a Kafka cluster that runs elsewhere.

Start with `cluster.py`, which assembles the parts. Then read `nodes/node.py`, which is one broker
with its listeners, and `nodes/hosting.py` together with `nodes/local_hosting.py`.

Where to find the code
----------------------

    the classes           cluster.py, sync.py, sync_client.py, forwarding.py, internals.py,
                          exposed_methods.py, short_repr.py
    their arguments       cluster_config.py, initial_topics.py, security/, listeners/
    the brokers           brokers.py, nodes/, standalone.py, runtime/, timing/
    stored data           stored/, importing/, snapshots/
    changes               admin/, faults/, client/, local_requests.py
    views and waits       overview.py, views/, replica_logs.py, losses/, missed/, duplicates/, waits/,
                          tracing/, reports/, findings/, failure_report.py, polling.py
    beside the brokers    embedded_registry.py, load_balancer.py, services/, open_services.py,
                          lingering.py
    another Kafka         remote/
"""
