"""Compares the cluster's list, events and summary with the truth.

A problem is a false statement. A gap is an incident without its cause, although a broker could see it. These incidents
are those that a broker cannot see:

- a copy of a write whose success left the broker in time, or may have: on a cut link, or just before a crash at a
  random moment;
- records that a member processed but did not commit, if it had committed others and left in good order, because that
  looks like prefetching;
- a commit that is one too low at a single handover, for the same reason;
- records that a client swaps by itself, without a refused batch.

Equal records on purpose and repeats after a seek are no incidents.
"""

from collections import Counter
from functools import partial
from itertools import pairwise
from random import Random

from tests.judges.duplicates import details, wording, write_truth
from tests.judges.duplicates.read_truth import GroupTruth
from tests.judges.duplicates.traces import TraceVerdict

_TRACED_VALUES = 4
INCIDENTS = ("duplicates", "redeliveries", "reorderings")


def shares_with_cause(counts):
    """Return, for each kind of incident that has happened, the share of the visible ones that have their cause."""
    pairs = {name: (counts[f"{name} with their cause"], counts[f"{name} without their cause"]) for name in INCIDENTS}
    return {name: named / (named + unnamed) for name, (named, unnamed) in pairs.items() if named + unnamed}


def _place(record):
    return record.partition, record.offset


class Verdict:
    """The problems, gaps and counts of one run."""

    def __init__(self, cluster, plan):
        self.cluster = cluster
        self.plan = plan
        self.problems = []
        self.gaps = []
        self.counts = Counter()
        self.story = []
        self._claims = []
        self._true_claims = []

    def judge(self, topics, groups):
        self._claims = wording.read_claims(self.cluster.summary())
        for topic in topics:
            self.counts[f"situation {topic.situation}"] += 1
            records = self.cluster.records(topic.name)
            copies = write_truth.read_copies(topic, records)
            self.story += [f"{topic.name}: {send}" for send in topic.sends.values()]
            self.story.append(f"{topic.name}: log {[(*c.place, c.send.number) for c in copies if c.send]}")
            self._judge_duplicates(topic, copies)
            self._judge_list_by_key(topic, copies)
            self._judge_overtaking(topic, copies)
            self._judge_keys(topic, copies)
            if any(send.trouble not in (None, "late", "behind") for send in topic.sends.values()):
                self._confirm("failed write", topic.name)
            places = {record.value.decode(): _place(record) for record in records}
            for group in (group for group in groups if group.topic is topic):
                steps = [(m and m.name, act, places.get(str(what), what)) for m, act, what in group.entries]
                self.story.append(f"{group.name}: {steps}")
                self._judge_group(GroupTruth(group, places), places)
            self._judge_traces(topic, [group for group in groups if group.topic is topic], places)
        self.counts["likely causes"] += sum(claim.family != "hints" for claim in self._claims)
        for claim in self._claims:
            if (self.plan.is_correct and claim.family != "hints") or claim not in self._true_claims:
                self.problems.append(f"false cause ({claim.kind}): {claim.line}")

    def _judge_traces(self, topic, groups, places):
        """Judge some values of each kind: any, aborted ones, and those that a group has got twice."""
        draws, verdict = Random(topic.situation), TraceVerdict(self.cluster, topic, groups)
        repeated = [value for group in groups for value, count in Counter(group.values()).items() if count > 1]
        for values in (list(places), sorted(topic.aborted), repeated):
            verdict.judge(draws.sample(values, min(len(values), _TRACED_VALUES)))
        self.problems += verdict.problems
        self.counts += verdict.counts

    def _confirm(self, kind, subject, find_mistake=lambda claim: None):
        """Accept the summary's lines of a kind about a topic or a group, and return them."""
        claims = [claim for claim in self._claims if claim.kind == kind and claim.is_about(subject)]
        self._true_claims += claims
        for claim in claims:
            if mistake := find_mistake(claim):
                self.problems.append(f"false detail ({mistake}): {claim.line}")
        return claims

    def _count(self, incident, kind, subject, *, is_named):
        """Count an incident that a broker could see."""
        if is_named:
            self.counts[f"{incident} with their cause"] += 1
        else:
            self.counts[f"{incident} without their cause"] += 1
            self.gaps.append(f"{subject} lacks the cause {kind!r}")

    def _judge_duplicates(self, topic, copies):
        duplicates = write_truth.find_duplicates(copies)
        listed = self.cluster.duplicate_records(topic.name)
        reasons = {_place(each.record): each.reason for each in listed}
        found = Counter((each.record, each.first, each.client_id or "") for each in listed)
        true = Counter((each.copy.record, each.first.record, each.copy.send.producer.client_id) for each in duplicates)
        for name, entries in (("wrongly listed", found - true), ("not listed", true - found)):
            self.problems += [
                f"{name}: {topic.name} {_place(record)}, a copy of {_place(first)} by {client_id!r}"
                for record, first, client_id in entries
            ]
        self.counts["listed duplicates"] += len(listed)
        is_named = {}
        for reason in (write_truth.UNACKNOWLEDGED, write_truth.SLOW):
            fitting = [each for each in duplicates if reason in each.reasons]
            check = partial(details.check_copies, duplicates=fitting)
            is_named[reason] = bool(fitting) and self._confirm(reason, topic.name, check)
        for duplicate in duplicates:
            self._judge_reason(topic, duplicate, reasons.get(duplicate.copy.place, "unknown"), is_named)

    def _judge_reason(self, topic, duplicate, reason, is_named):
        if reason not in (*duplicate.reasons, "unknown"):
            where = f"{topic.name} {duplicate.copy.place}"
            self.problems.append(f"wrong reason: {where} is {reason}, after {duplicate.previous.send}")
        if duplicate.is_visible:
            has_cause = reason in duplicate.reasons and is_named[reason]
            self._count("duplicates", min(duplicate.reasons), topic.name, is_named=has_cause)
        elif duplicate.is_on_purpose or duplicate.previous.send.producer.settings["acks"] == 0:
            self.counts["equal records after a good write"] += 1
            if reason == "unknown":
                self.gaps.append(f"{topic.name} {duplicate.copy.place} has no reason")
        else:
            self.counts[f"duplicates that a broker may not see, with the reason {reason}"] += 1

    def _judge_list_by_key(self, topic, copies):
        listed = self.cluster.duplicate_records(topic.name, by=lambda record: record.key)
        for equal in write_truth.group_equal(copies, lambda record: record.key):
            found = [(each.record, each.first) for each in listed if each.record.key == equal[0].record.key]
            if len({copy.record.partition for copy in equal}) == 1:
                is_right = Counter(found) == Counter((copy.record, equal[0].record) for copy in equal[1:])
            else:  # the accounts do not order concurrent writes to different partitions
                is_right = len(found) == len(equal) - 1
            if not is_right:
                self.problems.append(f"wrongly listed by key: {topic.name}, key {equal[0].record.key}")

    def _judge_overtaking(self, topic, copies):
        late, missing = write_truth.find_overtaken(topic, copies)
        events = self.cluster.events.filter(kind="order", reason="overtaken", topic=topic.name)
        if not (topic.may_refuse and (late or missing)):
            self.problems += [f"false event: {event}" for event in events]
            self.counts["reorderings that a broker cannot see"] += bool(late)
            return
        is_named = {
            kind: bool(sends) and self._confirm(kind, topic.name)
            for kind, sends in (("overtaken", late), ("never stored", missing))
        }
        kinds = [
            kind for kind, sends in zip(is_named, (late, missing), strict=True) for s in sends if s.trouble == "refused"
        ]
        for kind in kinds:
            self._count("reorderings", kind, topic.name, is_named=is_named[kind] and bool(events))
        self.counts["reorderings that a broker cannot see"] += not kinds

    def _judge_keys(self, topic, copies):
        events = self.cluster.events.filter(kind="order", reason="partitions", topic=topic.name)
        changes = [(event.previous, event.partitions) for event in events]
        if changes not in ([], [(topic.grown_from, topic.partitions)]):
            self.problems.append(f"false event: {events[-1]}")
        elif topic.grown_from and not events:
            self.gaps.append(f"{topic.name} lacks the event about its new partitions")
        if write_truth.find_split_keys(copies):
            self._confirm("unhashed keys", topic.name)
        if write_truth.find_split_keys(copies) and (topic.grown_from or len(topic.hashes) > 1):
            kind = "added partitions" if topic.grown_from else "different hashes"
            is_named = self._confirm(kind, topic.name, lambda claim: details.check_keys(claim, topic, copies))
            self._count("reorderings", kind, topic.name, is_named=is_named)

    def _judge_group(self, truth, places):
        group = truth.group
        self._judge_commits(truth)
        if truth.has_read_aborted:
            check = partial(details.check_aborted, group=group, places=places.values())
            self._count("redeliveries", "aborted", group.name, is_named=self._confirm("aborted", group.name, check))
        for cause in dict.fromkeys(handover.cause for handover in truth.handovers):
            handovers = [handover for handover in truth.handovers if handover.cause == cause]
            claims = self._confirm(cause, group.name, partial(details.check_handovers, handovers=handovers))
            for handover in (handover for handover in handovers if handover.twice):
                if cause is None or (cause == "one too low" and len(handovers) < 2):
                    self.counts["redeliveries that a broker cannot see"] += 1
                else:
                    is_named = any(details.names_handover(claim, handover) for claim in claims)
                    self._count("redeliveries", cause, group.name, is_named=is_named)

    def _judge_commits(self, truth):
        group = truth.group
        events = self.cluster.events.filter(kind="commit", group=group.name)
        for commit in truth.backward_commits:
            event = next((event for event in events if details.is_event_of(event, commit)), None)
            events = [each for each in events if each is not event]
            check = partial(details.check_backward_commit, commit=commit)
            is_named = self._confirm("backwards", group.name, check)
            if truth.handovers:  # their line names the commit
                self._confirm("went back", group.name, check)
            else:
                self._count("redeliveries", "backwards", group.name, is_named=is_named)
            if event is None:
                self.gaps.append(f"{group.name} lacks the event about its commit")
        # If the library commits by itself, the account has only the seek that allows a lower offset.
        seeks = [entry.detail for entry in group.entries if entry.action == "seek"]
        for event in events:
            has_sought = any(event.partition == partition and offset <= event.offset for partition, offset in seeks)
            if not (has_sought or (group.commit == "auto" and self._has_library_committed(event))):
                self.problems.append(f"false event: {event}")

    def _has_library_committed(self, event):
        """kafka-go can commit an old offset in a rebalance. Only its requests show that."""
        requests = self.cluster.requests.filter(api="OffsetCommit", topic=event.topic)
        commits = [*own.partitions for own in requests if own.request.group_id == event.group]
        offsets = [each.start_offset for each in commits if each.partition == event.partition]
        return (event.previous, event.offset) in pairwise(offsets)
