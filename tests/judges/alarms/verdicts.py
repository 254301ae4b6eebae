"""Decides whether the harm that a likely cause names has really happened."""

from collections import Counter, defaultdict

from minikafka.cluster.findings.sentences import write_finding
from minikafka.cluster.internals import reports_of

_SENT_AGAIN = ("killed", "slow", "late", "silent", "unreachable", "uncommitted", "last-record", "lost-commit")
_STORED_AGAIN = ("unacknowledged", "slow-response")


class Deliveries:
    """The offsets in the responses of the log of requests, which keeps only the newest ones."""

    def __init__(self, cluster):
        self._cluster = cluster
        self._ranges = {"Fetch": set(), "Produce": set()}

    def collect(self):
        for api, ranges in self._ranges.items():
            for request in self._cluster.requests.filter(api=api):
                for each in request.partitions if request.response is not None else ():
                    if each.start_offset is not None:
                        offsets = range(each.start_offset, each.end_offset)
                        ranges.add((request.connection, request.time_ms, each.partition, offsets))

    def has_repeat(self, api):
        """Return True if two responses name the same offset. For Produce, the log has then lost the first record."""
        places = ((partition, offset) for _, _, partition, offsets in self._ranges[api] for offset in offsets)
        return any(times > 1 for times in Counter(places).values())


def _is_out_of_order(stage, records):
    """Return True if one producer's records in one partition are not in the order of their sends."""
    numbers = defaultdict(list)
    for record in records:
        for _, number in record.headers:
            numbers[stage.topic.sends[int(number)].producer, record.partition].append(int(number))
    return any(list(dict.fromkeys(own)) != sorted(set(own)) for own in numbers.values())


def true_kinds(cluster, stage, deliveries):
    """Return the kinds of likely causes whose harm has happened, as far as the programs' settings allow it."""
    (group,) = stage.groups
    records = cluster.records(stage.topic.name)
    numbers = [int(value) for record in records for _, value in record.headers]
    got = group.values()
    absent = [send for send in stage.topic.sends.values() if send.number not in numbers]
    lost = [send for send in absent if send.error is None]
    # A producer that has missed the acknowledgement of a lost record sends it again.
    has_acks_1 = any(send.producer.settings["acks"] == 1 for send in stage.topic.sends.values())
    has_loss = bool(lost) or deliveries.has_repeat("Produce")
    is_loss_allowed = has_acks_1 and has_loss and all(send.producer.settings["acks"] == 1 for send in lost)
    is_true = {
        **dict.fromkeys(_SENT_AGAIN, len(got) > len(set(got)) or deliveries.has_repeat("Fetch")),
        **dict.fromkeys(_STORED_AGAIN, len(numbers) > len(set(numbers))),
        "lost-records": is_loss_allowed,
        # A producer may give up a refused batch and report that, and kafkajs retries each send separately.
        "overtaken": any(send.error is not None for send in absent)
        or (stage.library == "kafkajs" and _is_out_of_order(stage, records)),
    }
    return {kind for kind, has_happened in is_true.items() if has_happened}


def find_false_alarms(cluster, stage, deliveries, counts):
    """Return the likely causes without a true harm, and count the others."""
    causes, allowed = reports_of(cluster).summarize().causes(), true_kinds(cluster, stage, deliveries)
    counts.update(f"true causes: {cause.kind}" for cause in causes if cause.kind in allowed)
    return [f"{cause.kind}: {write_finding(cause)}" for cause in causes if cause.kind not in allowed]
