"""`minikafka trace`: what has happened to each record that contains a text."""

import sys
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager, nullcontext, suppress
from urllib.parse import urlencode

from minikafka.cli.discovery.api_client import ApiClient
from minikafka.cli.discovery.cluster_lookup import find_cluster_http_api
from minikafka.cli.terminal.failures import ClusterUnreachable, CommandFailed, ProjectStopped, UsageFailed
from minikafka.cli.terminal.output import progress_bar, show_verdict
from minikafka.http.routes.trace_routes import TraceBody, TraceProgressBody

COMMAND = "minikafka trace"
_ONLY_UP_KNOWS = "Only a cluster of `minikafka up` knows what its clients have written and were sent."
_TEXT_BYTES_MAX = 1_000
"""The text has to fit into the request line of the HTTP API."""
_PROGRESS_SECONDS = 0.3


def print_trace(text: str, topic: str | None, url: str | None, servers: str | None, timeout_s: float) -> int:
    """Show the history of each matching record, and return 1 if there is none."""
    data = text.encode(errors="surrogateescape")
    if not 0 < len(data) <= _TEXT_BYTES_MAX:
        problem = f"TEXT must have 1 to {_TEXT_BYTES_MAX:,} bytes"
        raise UsageFailed(COMMAND, f"{problem}; give a part of a key or a value, as in: minikafka trace order-17")
    query = urlencode(
        {"text": data.hex(), "hex": "true", **({} if topic is None else {"topic": topic})}, errors="surrogateescape"
    )
    try:
        api = find_cluster_http_api(COMMAND, url, timeout_s, servers=servers)
    except ProjectStopped:
        raise
    except ClusterUnreachable as error:
        raise ClusterUnreachable(COMMAND, f"{_ONLY_UP_KNOWS} Here, {error}") from error
    with closing(api):
        api.describe_cluster()  # fails if another program has the address
        with _show_progress(api.url, query, timeout_s) if sys.stderr.isatty() else nullcontext():
            answer = api.get(f"/v1/trace?{query}", TraceBody)
    show_verdict(answer.text)
    return 0 if answer.matches else 1


@contextmanager
def _show_progress(url: str, query: str, timeout_s: float) -> Iterator[None]:
    """Show a bar if the search takes a while. A second connection asks for its state."""
    has_ended = threading.Event()

    def follow() -> None:
        if has_ended.wait(_PROGRESS_SECONDS):
            return
        # The request for the trace itself reports any failure.
        with suppress(CommandFailed), closing(ApiClient(COMMAND, url, timeout_s)) as api, progress_bar() as bar:
            task = bar.add_task("offsets searched", total=None)
            while not has_ended.is_set():
                if (state := api.get(f"/v1/trace/progress?{query}", TraceProgressBody)).total:
                    bar.update(task, completed=state.searched, total=state.total)
                has_ended.wait(_PROGRESS_SECONDS)

    thread = threading.Thread(target=follow, daemon=True)
    thread.start()
    try:
        yield
    finally:
        has_ended.set()
        thread.join(1)
