"""One-sentence descriptions of violations: the anomaly, and its subject.

The names of anomalies are those of Jepsen's Kafka tests and of Adya: lost write, inconsistent
offsets, duplicate, aborted read. A violation that can only lead to an anomaly has no anomaly
name; its sentence names the possible consequence.
"""

from collections.abc import Collection

from minikafka.core.base.words import name_node
from minikafka.sim.rules.subjects import Subject

_RISK = "so an acknowledged record can be lost"

SENTENCES: dict[str, str] = {
    # Replication
    "R1": "two replicas have different records at {record}",
    "R2": "{broker} counts other records of {partition} as committed than the other replicas, from {record} on",
    "R3": "{broker} leads {partition} without {record}, which was committed",
    "R4": f"{{broker}} may be elected for {{partition}} without {{record}}, which is committed, {_RISK}",
    "R5": f"the leader of {{partition}} does not wait for a replica that may be elected, {_RISK}",
    "R6": f"{{broker}} commits {{record}} before every in-sync replica has it, {_RISK}",
    "R7": "{broker} has a wrong high watermark for {partition}",
    "R8": "{broker} returns a lower latest offset than before, so a consumer can miss records",
    "R9": f"a replica joins the ISR without all committed records, {_RISK}",
    "R10": "the ISR of {partition} does not fit the progress of its followers",
    "R11": f"{{broker}} acknowledged {{record}} before every in-sync replica had it, {_RISK}",
    "R12": f"{{broker}} stored a record with acks=all while the ISR of {{partition}} was smaller than min.insync.replicas, {_RISK}",
    "R13": "{broker} truncated {record}, which was committed",
    "R14": "{broker} stored {record} out of order",
    "R15": "{broker} has the wrong leader epochs for {partition}, so a follower can keep records that no longer exist",
    "R16": "a client received {record} although it is not committed or not in the log",
    "R17": "{broker} copied {record}, which its leader does not have",
    "R18": f"a broker with an unclean shutdown stays in an ISR, {_RISK}",
    "R19": "two consumers received different records at {record}",
    "R20": "a committed record of {partition} is on no disk",
    "R21": "the replicas of a partition differ after all faults have ended",
    "R22": "{broker} serves records again whose deletion was confirmed",
    # Producers
    "P1": "{broker} stored a batch of an idempotent producer twice or out of order, at {record}",
    "P3": "{broker} stored {record} of a producer that has a newer epoch",
    "P4": "{broker} has the wrong state of the producers of {partition}, so it can store a batch twice",
    "P5": "a producer was given {record} for a batch that is not there",
    "P7": "two producers got the same producer id, so the batches of one can count as repetitions",
    "P8": "{broker} forgot a producer of {partition} too early, so it can store a batch twice",
    # Transactions
    "T1": "{transaction} skips a state of its transaction",
    "T2": "a transaction was committed or aborted against the decision",
    "T3": "{transaction} is complete, but a partition has no marker for it",
    "T4": "{partition} got a marker of a transaction that did not write to it",
    "T5": "{broker} stored {record} after the end of its transaction",
    "T6": "a read_committed consumer received records of an open transaction, from {record} on",
    "T7": "a read_committed consumer was not told which transactions are aborted, from {record} on",
    "T8": "{broker} stored a marker of a former coordinator, at {record}",
    "T9": "the producer epoch of {transaction} skips or goes back",
    "T10": "{transaction} got a producer epoch that is not committed, so two producers can write",
    "T11": "the producer of {transaction} can continue after its transaction timed out",
    "T14": "{transaction} expired although it was in use",
    "T13": "an application commits offsets in a transaction without being a member of the group",
    # Responses
    "W1": "a response came out of order, or there was more than one for a request",
    "W3": "{broker} serves clients as the leader of a partition that another broker leads",
    "W4": "{broker} failed to handle a request, because of an error in its code",
    # Controller
    "C1": "the controller changed the leader or ISR of {partition} without new epochs",
    "C2": "the leader, ISR and ELR of {partition} contradict each other",
    "C3": f"a broker that is fenced or shutting down is in an ISR, {_RISK}",
    "C4": "{partition} has two leaders in one leader epoch",
    "C5": f"the controller accepted an ISR from an outdated leader, {_RISK}",
    "C6": f"the controller elected a leader of {{partition}} from outside the ISR, {_RISK}",
    "C7": "a broker registered while its previous registration was still in use",
    "C8": "{broker} uses metadata that is not committed",
    "C9": f"a reassignment ended before its new replicas were in sync, {_RISK}",
    "C10": "the controller assigned producer ids twice",
    "C11": "{broker} serves the files of a deleted topic as {partition}",
    # Storage
    "S2": "{broker} loaded a damaged batch of {partition} from its disk",
    "S3": "{broker} was restarted and lost {record}, although its disk kept everything",
    "S4": "compaction removed or restored {record} wrongly",
    "S5": "retention removed {record} too early",
    "S6": "a damaged file has made the log of {broker} shorter",
    "S7": "{broker} has changed a file that it did not write",
    "S8": "{broker} has destroyed records that it should have set aside",
    "S9": "{broker} leads with an old backup",
    # Metadata quorum
    "K1": "the metadata quorum has two leaders in one epoch",
    "K6": f"{{broker}} commits metadata that no majority of the voters has on disk, {_RISK}",
    "K7": "{broker} voted for two candidates in one epoch, so two controllers can be elected",
    "K8": "{broker} voted for a candidate that lacks committed metadata",
    "K9": "{broker} forgot an epoch of the metadata quorum",
    "K10": "{broker} was restarted and continues to lead the metadata quorum in the same epoch",
    "K12": "{broker} granted a pre-vote although it follows a live leader",
    "K13": "the voters of the metadata quorum changed before the previous change was committed",
    "K14": "{broker} has a wrong snapshot of the metadata",
    "K15": "{broker} stays controller although no majority of the voters fetches from it",
    "K16": "{broker} stays controller after its vote was removed",
    "K17": "{broker} counts the votes of former voters",
    # Groups
    "G1": "{group} returned to a former generation or epoch",
    "G2": "two members of {group} have the same partition, or not the one that was assigned",
    "G3": "{group} accepted a commit of a client that is no member, so records can be skipped",
    "G4": "the coordinator of {group} does not answer with the last committed offsets, so records can be skipped or processed twice",
    "G5": "a partition of {group} has a new owner before the previous one gave it up",
    "G6": "{group} removed a member that was alive",
    "G7": "two members of {group} have the same group.instance.id",
    "G8": "a committed offset of {group} expired while the group was using it",
    "G9": "the leader of {group} did not get the list of all members",
    "G10": "a member of {group} received an assignment that is not committed",
    "G11": "a member of {group} received a record again after it was accepted or rejected",
    "G12": "two members of {group} hold the same record",
    "G13": "{group} counts the deliveries of a record wrongly",
    "G14": "{group} confirmed an acknowledgement and forgot it",
    "G15": "{group} has not counted a delivery",
    "G16": "{group} has overlooked a changed subscription",
    # Determinism
    "D3": "a stopped broker left a task or an unhandled exception behind",
    # Liveness
    "L1": "the cluster has no stable controller",
    "L2": "a broker does not return to the cluster",
    "L3": "a partition has no leader",
    "L4": "a replica does not get in sync again",
    "L5": "a producer waits forever for a response",
    "L6": "a transaction does not end",
    "L7": "{group} does not become stable, or does not consume all records",
    "L8": "a reassignment does not end",
    "L9": "the brokers are busy although no client does anything",
    "L10": "{group} does not deliver all records",
    "L11": "old data is not removed",
    "L12": "a damaged file is not repaired",
    "L13": "deleted records are not freed",
    # Scenarios
    "A1": "a change that a broker has confirmed is undone",
    "A2": "a broker gives up before the timeout",
    "A3": "a response is not the one that its request must get",
    # Histories of clients
    "lost-write": "{record} was acknowledged or read, and is gone",
    "inconsistent-offsets": "two clients saw different records at {record}",
    "unknown-value": "a consumer received a record that no producer sent, at {record}",
    "failed-read": "a consumer received {record}, although its send had failed",
    "duplicate": "a record that was sent once is in the log twice, also at {record}",
    "nonmonotonic-send": "the records of a producer are in the wrong order at {record}",
    "nonmonotonic-poll": "a consumer went back and received {record} again",
    "poll-skip": "a consumer skipped {record}",
    "atomicity": "a transaction took effect in part, or against its producer's decision",
    "read-committed": "a read_committed consumer received a record that was not committed",
    "exactly-once": "an application with transactions processed a record twice, or not at all",
    "group-skip": "{group} never processed {record}, although its producer got an acknowledgement",
    # Checks for scenarios
    "no_acked_lost": "{record} was acknowledged, and is gone",
    "no_duplicates": "a record is in the log twice, also at {record}",
    "offsets_monotonic": "the offsets of a partition are not consecutive",
    "replicas_agree": "the replicas of a partition differ",
}
"""The meaning of each violation, by its name."""

ANOMALIES: dict[str, str] = {
    **dict.fromkeys(("R3", "R13", "R20", "S3", "S4", "lost-write", "no_acked_lost"), "lost write"),
    **dict.fromkeys(
        ("R1", "R2", "R17", "R19", "R21", "P5", "inconsistent-offsets", "replicas_agree"), "inconsistent offsets"
    ),
    **dict.fromkeys(("P1", "duplicate", "no_duplicates"), "duplicate"),
    **dict.fromkeys(("P3", "R14", "nonmonotonic-send", "offsets_monotonic"), "wrong order"),
    **dict.fromkeys(("T2", "T3", "atomicity"), "torn transaction"),
    **dict.fromkeys(("T5", "T6", "T7", "failed-read", "read-committed"), "aborted read (G1a)"),
    **dict.fromkeys(("R16",), "dirty read"),
    **dict.fromkeys(("unknown-value",), "unknown value"),
    **dict.fromkeys(("nonmonotonic-poll", "G11"), "repeated read"),
    **dict.fromkeys(("poll-skip", "group-skip"), "skipped record"),
    **dict.fromkeys(("G2", "G5", "G12"), "two owners"),
    **dict.fromkeys(("K1", "C4"), "split brain"),
    **dict.fromkeys(("L1", "L2", "L3", "L4", "L5", "L6", "L7", "L8", "L10"), "standstill"),
}
"""The anomaly of each violation, by name. Other violations have not caused an anomaly yet."""


def summarize_violation(
    rule_name: str, text: str, subject: Subject, controllers: Collection[int] = (), reason: str = ""
) -> str:
    """Return the meaning of a violation in one sentence, with the name of its rule.

    Args:
        text: the text of the violation. Its first line is used if the rule has no sentence
            here.
        controllers: the ids of the dedicated controllers.
        reason: the state of the cluster that has caused the violation, if one has.
    """
    sentence = SENTENCES.get(rule_name)
    said = text.splitlines()[0] if sentence is None else sentence.format(**_placeholder_values(subject, controllers))
    anomaly = ANOMALIES.get(rule_name)
    whole = said if anomaly is None else f"{anomaly}: {said}"
    return f"{whole[0].upper()}{whole[1:]}{reason and f', because {reason}'} ({rule_name})"


def _placeholder_values(subject: Subject, controllers: Collection[int]) -> dict[str, str]:
    partition = subject.partition
    offset = subject.offset
    record = "a record" if partition is None else f"a record of {partition}"
    if partition is not None and offset >= 0:
        record = f"{partition}@{offset}"
    transactional_id = subject.transactional_id
    return {
        "record": record,
        "partition": "a partition" if partition is None else str(partition),
        "broker": "a broker" if subject.broker < 0 else name_node(subject.broker, controllers),
        "group": "a group" if subject.group is None else f"group {subject.group}",
        "transaction": "a transactional id" if transactional_id is None else f"the transactional id {transactional_id}",
    }
