"""Formats and rules of Kafka, without I/O, clocks or random numbers.

Replication, elections and coordinators are written as state machines. A caller passes in an
event and the current time (`now_ms`). The machine updates its state and returns what must
happen next, and a driver in `minikafka/broker/` carries that out. The metadata quorum returns
effects, such as a message to send. The controller and the coordinators return a `Decision`: the
records to append, and the response that becomes valid once those records are committed.

Kafka's hard bugs depend on the order of events. Because a machine never waits, a test can feed
it any order, or let a timeout expire, without a socket or a sleep. The same code therefore runs
unchanged in real time and in the simulator. The cost is that a rule which needs a response from
another broker is split into two events, which you have to follow through the driver.

The core leaves out everything that would make two runs differ. A log reaches its files only
through the `Storage` interface in `log/storage.py`, and random numbers come from generators
that `base/seeds.py` derives from a seed. The import contracts in `pyproject.toml` forbid
asyncio, sockets, threads and `time` here, and only `wire/` imports the protocol library kio.

Each protocol is explained, with a worked failure, at the top of its package. Read them in this
order: `log/`, `replication/`, `quorum/`, the module `log/producer_state.py`, `groups/` and
`transactions/`. `metadata/controller.py` elects partition leaders. Many modules name their
counterpart in Kafka's source, and list the rules that they enforce.
"""
