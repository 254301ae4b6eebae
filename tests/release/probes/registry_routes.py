"""Probes the routes of the schema registry."""

import json

from tests.release.probes.http_client import HttpClient
from tests.release.probes.prober import Prober

__all__ = ["probe"]

ORDER = {"type": "record", "name": "Order", "fields": [{"name": "item", "type": "string"}]}
VERSION = "/subjects/{subject}/versions/1"
READ = (
    "/",
    "/subjects",
    "/subjects/{subject}/versions",
    VERSION,
    f"{VERSION}/schema",
    f"{VERSION}/referencedby",
    "/schemas",
    "/schemas/types",
    "/schemas/ids/1",
    "/schemas/ids/1/schema",
    "/schemas/ids/1/subjects",
    "/schemas/ids/1/versions",
    "/config",
    "/config/{subject}",
    "/mode",
    "/mode/{subject}",
    "/contexts",
    "/v1/metadata/id",
    "/v1/metadata/version",
)


def probe(prober: Prober, url: str) -> None:
    """Register the subject `payments-value`, which stays, and another one, which is deleted."""
    registry = HttpClient(prober, url, {"subject": "payments-value"}, "registry: ")
    schema = {"schema": json.dumps(ORDER)}
    registry.probe("POST /subjects/{subject}/versions", schema)
    registry.probe("POST /subjects/{subject}/versions", {"schema": "{"}, case="invalid")
    guid = registry.probe("POST /subjects/{subject}", schema)["guid"]
    registry.probe(f"POST /compatibility{VERSION}?verbose=true", {"schema": '"int"'})
    registry.probe("POST /compatibility/subjects/{subject}/versions", schema)
    registry.probe("PUT /config/{subject}", {"compatibility": "FULL"})
    registry.probe("PUT /mode/{subject}", {"mode": "READWRITE"})
    for path in (*READ, "/schemas/guids/{guid}", "/schemas/guids/{guid}/ids"):
        registry.probe(f"GET {path}", guid=guid)
    registry.probe(f"GET {VERSION}", subject="missing", case="missing")
    registry.probe("GET /subjects", headers={"Host": "other.example"}, case="other host name")
    registry.probe("DELETE /config/{subject}")
    registry.probe("DELETE /mode/{subject}")
    for route in (f"DELETE {VERSION}", "DELETE /subjects/{subject}"):
        subject = f"brief-{len(route)}"
        registry.ask("POST /subjects/{subject}/versions", schema, subject=subject)
        registry.probe(route, subject=subject)
