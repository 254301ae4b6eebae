"""The HTTP API of a running cluster, and the web console that uses it.

Each route is one `Route` value with its parameters, body and response. Routing, validation and
the OpenAPI document are all derived from these values, so they cannot disagree. The routes for
broker and link faults are in turn derived from `minikafka/faults/`. Handlers act through
`AsyncCluster` and its client, and through `cluster/internals.py` where those are not enough.

The event feed passes on the cluster's history, and polls only the offsets of partitions. Handlers
share the event loop with the brokers, so long reads are split into steps. aiohttp is imported only
when it is needed, because that takes longer than starting a cluster.

Any web page can make a browser send requests to a local port. The server therefore checks the
Host and Origin headers, and by default it refuses to listen beyond loopback without a token.
The schema registry shares the header checks, which are in `minikafka/broker/net/http/`.

The console in `console/` consists of plain HTML, CSS and JavaScript modules. It has no
framework and no build step, works without internet access, and uses only the public routes.

Start with `route.py`, which defines a route, and `routes/route_table.py`, which lists all of them.
Then read `app.py`, which takes a request to its handler, and `feed.py`.

Where to find the code
----------------------

    the server                server.py, app.py, media.py, fields.py, openapi.py
    routes and their types    route.py, routes/, struct_parts.py, structs.py, replica_structs.py
    state                     coordinator_queries.py, duplicate_causes.py, metrics.py, rule_words.py
    records                   partition_reader.py, record_schemas.py, write_checks.py
    the event feed            feed.py, cluster_state.py, changes.py, history_events.py, rule_events.py,
                              past_events.py, lag_history.py
"""
