"""`minikafka up`, whose cluster also runs the faults and waits that stdin names, as methods.

The package has no Python client that breaks a running `up`. So this program runs the command
itself, and calls the `AsyncCluster` that the command has built. It reads one JSON list
`[name, arguments]` from each line, and answers with a line: `null`, or the text of a timeout.
"""

import asyncio
import inspect
import json
import sys

from minikafka.cli import main
from minikafka.cli.serving import up
from minikafka.cluster.exposed_methods import CLUSTER_CALLS, WAIT_CALLS
from minikafka.faults import cluster_faults

KINDS = {kind.name: kind for kind in (*cluster_faults(), *CLUSTER_CALLS, *WAIT_CALLS)}
_print_addresses_and_wait = up._print_addresses_and_wait


async def _call_methods(started: up.StartedCluster) -> None:
    announced = asyncio.create_task(_print_addresses_and_wait(started))
    while line := await asyncio.to_thread(sys.stdin.readline):
        (name, arguments), failure = json.loads(line), None
        try:
            result = KINDS[name](**arguments).apply(started.cluster)
            if inspect.isawaitable(result):
                await result
        except TimeoutError as error:
            failure = str(error)
        print(json.dumps(failure), flush=True)
    await announced


if __name__ == "__main__":
    up._print_addresses_and_wait = _call_methods
    sys.exit(main())
