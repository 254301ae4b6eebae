"""Asks the HTTP API for the likely causes that `status` counts and `groups describe` shows."""

from collections.abc import Sequence
from urllib.parse import urlencode

from minikafka.cli.discovery.api_client import ApiClient


def fetch_likely_causes(api: ApiClient, group: str | None = None) -> tuple[Sequence[str], Sequence[str]]:
    """Return the likely causes of the cluster or of one group, and the reasons for which there may be more."""
    query = "" if group is None else f"?{urlencode({'group': group}, errors='surrogateescape')}"
    summary = api.get(f"/v1/summary{query}")
    return summary["causes"], summary["doubts"]
