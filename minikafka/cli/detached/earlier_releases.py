"""Does over HTTP what the process of a cluster cannot do, because an earlier release started it."""

from __future__ import annotations

from contextlib import closing

from minikafka.cli.discovery.api_client import ApiClient
from minikafka.cli.discovery.project_state import RecordedCluster
from minikafka.cli.terminal.failures import CommandFailed
from minikafka.cli.terminal.output import print_to_stderr
from minikafka.cli.terminal.running import yield_elapsed_seconds_until_timeout

_COMMAND = "minikafka up"
_ANSWER_S = 10.0
_RECOVERY_S = 45.0
_CURES = {"down": "restart", "paused": "resume"}


def find_unreported_quorum_problem(cluster: RecordedCluster) -> str | None:
    """Return the problem of a 0.6.0 cluster, which calls itself healthy despite a lost vote."""
    if cluster.typed is not None or cluster.http_url is None:
        return None
    with closing(ApiClient(_COMMAND, cluster.http_url, _ANSWER_S, cluster.token)) as api:
        try:
            return api.describe_cluster().get("quorum_problem")
        except CommandFailed as error:
            return str(error)


def repair_brokers_over_http(url: str, token: str | None) -> bool:
    """Undo network and request faults and run all brokers of 0.5.0; return True once they have joined."""
    with closing(ApiClient(_COMMAND, url, _RECOVERY_S, token)) as api:
        api.request("POST", "/v1/network/heal")
        api.request("DELETE", "/v1/faults")
        for broker in api.get("/v1/brokers")["brokers"]:
            if cure := _CURES.get(broker["state"]):
                api.request("POST", f"/v1/brokers/{broker['id']}/{cure}")
                print_to_stderr(f"{_COMMAND}: repaired: broker {broker['id']} is {broker['state']}")
        return any(
            not any(broker["fenced"] for broker in api.get("/v1/brokers")["brokers"])
            for _ in yield_elapsed_seconds_until_timeout(_RECOVERY_S)
        )
