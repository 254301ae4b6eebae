"""A schema registry beside the cluster, with the REST API of Confluent Schema Registry.

As in Confluent's registry, the compacted topic `_schemas` is the only store, and the state in
memory is the result of replaying its records. For each request, the server catches up with the
topic, calls a handler, and appends the records that the handler returns. Handlers do no I/O,
and the server applies one change at a time. The schemas therefore survive a restart of the
registry, and requests fail while the topic is unavailable.

A test is useful only if production agrees on which schemas are valid, equal and compatible.
Python's libraries decide differently from Confluent's Java libraries, or do not report enough,
so `avro/`, `protobuf/` and `json/` each have a parser and a compatibility check.

The registry shares its event loop with the brokers, and comparing large schemas can take
seconds. Handlers therefore run in a thread that pauses regularly for the loop. Their work is
limited by a count of steps instead of a timeout, so a verdict does not depend on the machine.

Several instances do not elect a leader, and rule sets are stored but not executed.
docs/reference/schema-registry.md lists the other differences from Confluent's registry.

Start with `registry_server.py`, which serves a request, and `routes.py`, which has the
handlers. Then read `commands.py`, which decides on changes, and `schema_topic.py`.
"""
