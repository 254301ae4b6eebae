"""The route of the summary, and the likely causes that a failed wait adds to its error."""

from typing import Annotated, Any

from minikafka.cluster.internals import brokers_of
from minikafka.core.base.words import label_causes
from minikafka.http.route import ApiRequest
from minikafka.http.structs import Fields, Name, openapi_description
lazy from minikafka.cluster.reports.findings import Findings


class SummaryQuery(Fields):
    """Selects likely causes."""

    group: Annotated[Name | None, openapi_description("Limits `causes` and `doubts` to this group id.")] = None


class SummaryBody(Fields):
    """The state of the cluster in a few lines. The wording is for people, and may change in any release."""

    text: Annotated[str, openapi_description("What `summary()` returns, with the likely causes first.")]
    causes: Annotated[list[str], openapi_description("The likely causes of a failure, a line each.")]
    doubts: Annotated[list[str], openapi_description("The reasons for which `causes` may be incomplete.")]


async def get_summary(call: ApiRequest) -> dict[str, Any]:
    """Return the summary, and its likely causes by themselves."""
    findings, group = _collect_findings(call), call.given["group"]
    return {"text": findings.text, "causes": findings.causes(group), "doubts": findings.doubts(group)}


def describe_likely_causes(call: ApiRequest) -> list[str]:
    """Return the lines that follow the unmet condition of a wait."""
    findings = _collect_findings(call)
    return label_causes(findings.causes(), findings.doubts())


def _collect_findings(call: ApiRequest) -> Findings:
    return Findings(brokers_of(call.cluster), call.cluster.overview())
