"""`minikafka summary`: the likely causes of a failure, and the state of a running cluster."""

from contextlib import closing

from minikafka.cli.discovery.cluster_lookup import find_cluster_http_api
from minikafka.cli.terminal.failures import ClusterUnreachable, ProjectStopped
from minikafka.cli.terminal.output import show_text
from minikafka.cli.terminal.text import harm_if
from minikafka.core.base.words import label_causes
from minikafka.http.routes.summary_routes import SummaryBody

COMMAND = "minikafka summary"
_NO_CAUSE = (
    "The brokers have seen no likely cause, but they cannot see inside a program. `minikafka check` tests yours."
)
_ONLY_UP_KNOWS = (
    "Only a cluster of `minikafka up` has a summary, because it follows the clients of all brokers in one process. "
    "The brokers of `minikafka broker` and of Apache Kafka cannot do that."
)


def print_summary(url: str | None, servers: str | None, timeout_s: float) -> int:
    """Show what `Cluster.summary` returns. A terminal highlights the likely causes."""
    try:
        with closing(find_cluster_http_api(COMMAND, url, timeout_s, servers=servers)) as api:
            api.describe_cluster()  # fails if another program has the address
            summary = api.get("/v1/summary", SummaryBody)
    except ProjectStopped:
        raise
    except ClusterUnreachable as error:
        raise ClusterUnreachable(COMMAND, f"cannot know the likely causes. {_ONLY_UP_KNOWS} Here, {error}") from error
    count = len(summary.causes)
    if not count:
        show_text((label_causes([], summary.doubts) or [_NO_CAUSE])[0])
    for number, line in enumerate(summary.text.split("\n")):
        show_text(harm_if(number < count, line))
    return 0
