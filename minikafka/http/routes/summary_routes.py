"""The route of the summary, and the likely causes that a failed wait adds to its error."""

from typing import Annotated

from minikafka.core.base.words import label_causes
from minikafka.http.struct_parts import Fields, Id, Name, openapi_description
lazy from minikafka.cluster.findings.sentences import write_finding
lazy from minikafka.cluster.internals import reports_of
lazy from minikafka.http.route import ApiRequest


class SummaryQuery(Fields):
    """Selects likely causes."""

    group: Annotated[Name | None, openapi_description("Limits `causes` and `doubts` to this group id.")] = None


class SummaryPartitionBody(Fields):
    """A partition that a group reads."""

    topic: str
    partition: Id


class SummaryBody(Fields):
    """The state of the cluster in a few lines. The wording is for people, and may change in any release."""

    text: Annotated[str, openapi_description("What `summary()` returns, with the likely causes first.")]
    causes: Annotated[list[str], openapi_description("The likely causes of a failure, a line each.")]
    kinds: Annotated[list[str], openapi_description("The kind of each likely cause, in the same order.")]
    doubts: Annotated[list[str], openapi_description("The reasons for which `causes` may be incomplete.")]
    partitions: Annotated[
        list[SummaryPartitionBody], openapi_description("The partitions in the lag of the group that the query names.")
    ]


async def get_summary(call: ApiRequest) -> SummaryBody:
    """Return the summary, and its likely causes by themselves."""
    summary, name = reports_of(call.cluster).summarize(), call.given["group"]
    causes, group = summary.causes(name), None if name is None else summary.facts.groups.get(name)
    return SummaryBody(
        text=summary.write(),
        causes=list(map(write_finding, causes)),
        kinds=[each.kind for each in causes],
        doubts=summary.describe_doubts(name),
        partitions=[] if group is None else [SummaryPartitionBody(*each) for each in group.offsets],
    )


def describe_likely_causes(call: ApiRequest) -> list[str]:
    """Return the lines that follow the unmet condition of a wait."""
    summary = reports_of(call.cluster).summarize()
    return label_causes(list(map(write_finding, summary.causes())), summary.describe_doubts())
