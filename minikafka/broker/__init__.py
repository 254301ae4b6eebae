"""One broker: runs the core on an event loop, with tasks, timers, sockets and waiting requests.

A connection in `net/` reads a frame, and the dispatcher decodes it and calls the handler of its
API. Each API has one file in `apis/`, which is imported when its first request arrives, so that
a cluster starts quickly. A handler rejects a request by raising `KafkaError`. Handlers may
finish in any order, but a connection writes the responses in the order of the requests.

A Produce request that waits for the high watermark needs no task. Its handler returns a
`Deferred` and leaves the request in the purgatory, where the change that it waits for, or its
deadline, completes it. Polling would add its interval to the latency of such a request.

Brokers communicate through channels. Within one process, a channel passes requests as objects
by default, because encoding and copying would cost more than handling them; between processes
it uses TCP. Both kinds pass through `net/links.py`, where tests cut and delay traffic. The
small steps of replication are queued in `net/turns.py`, so that no broker runs inside the call
stack of another broker.

A broker does not choose its clock, storage or network. It receives them from its caller, which
is why the simulator can run the same code. Rules that need no I/O belong in `minikafka/core/`.

Start with `broker.py`, which connects the parts, and then read `apis/dispatch.py`,
`apis/k00_produce.py` and `purgatory.py`. docs/maintainers/tour.md follows a request through.

Where to find the code
----------------------

    the broker              broker.py, services.py, lifecycle.py, background_work.py, own_tasks.py,
                            loggers.py
    requests                net/, apis/, requests/, context.py, purgatory.py, pending_acks.py,
                            shared_rounds.py
    to the controller       quorum/, forwarding.py, envelope.py, forwarded_client.py
    partitions              partition.py, replicas/, fetch/, memory_limit.py
    groups, transactions    coordinators/, shares/
    clients                 clients/, client_telemetry.py, races/, ledgers.py
    events                  event_history.py, event_text.py, leader_watch.py
"""
