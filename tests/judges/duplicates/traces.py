"""Compares the trace of each record with the clients' accounts. Only this module knows its wording."""

import re
from collections import Counter

from tests.judges.duplicates import write_truth

_HEADING = r"(\S+)-(\d+) offset (\d+), .*value (\S+)$"
_MEMBER = r"member (?:.+? \()?([\w+/-]{8})\)?"
_SENTENCES = {
    "wrote": r"written by (?:a client without an id|(.+)) with acks=(\w+); (.*)",
    "retried": r"its idempotent retry was not stored again; (.*)",
    "sent": rf"(sent|may have been sent)( again)? to group (\S+), (?:{_MEMBER}|client .+?|an unknown member)((?:[,;] .*)?)",
    "departed": rf"{_MEMBER} ([a-z].*)",
    "committed": r"group (\S+) has committed it, and continues at offset (\d+)",
    "uncommitted": r"group (\S+) has not committed it",
    "waiting": r"still waiting for group (\S+), which .*",
    "missed": r"group (\S+) has missed .*",
    "copy": r"a duplicate of \S+-(\d+) offset (\d+): .*",
    "outcome": r"its transaction was (committed|aborted).*",
    "lost": r"lost: .*",
    "neutral": r"stored again as .*|sent to .*, without a known group|the cluster knows no group that reads it|\(\d+ more retries\)|group \S+ may have missed .*",
}
_DEPARTURES = {
    "disconnected without leaving": {"killed"},
    "took longer than max.poll.interval.ms": {"stalled"},
    "left the group after it had held": {"stalled"},
    "stayed connected, but sent no heartbeat": {"stalled"},
    "left the group before": {"closed", "resubscribed", "stalled"},
    "lost the partition before": None,  # any member can, in a rebalance
}


def read_histories(text):
    """Return each record's topic, place and value, with the kinds and the parts of its sentences."""
    histories = []
    for line in text.splitlines():
        if heading := re.match(_HEADING, line):
            topic, partition, offset, value = heading.groups()
            histories.append((topic, (int(partition), int(offset)), value, []))
        elif line.startswith(" "):
            sentence = line[16:]
            matches = ((kind, re.fullmatch(pattern, sentence)) for kind, pattern in _SENTENCES.items())
            kind, match = next((each for each in matches if each[1]), ("unexpected", None))
            histories[-1][3].append((kind, match.groups() if match else (sentence,)))
    return histories


class TraceVerdict:
    """Judges the traces of some records of one topic."""

    def __init__(self, cluster, topic, groups):
        self.problems = []
        self.counts = Counter()
        self._cluster = cluster
        self._topic = topic
        self._groups = {group.name: group for group in groups}
        records = cluster.records(topic.name)
        self._copies = {copy.place: copy for copy in write_truth.read_copies(topic, records)}
        duplicates = write_truth.find_duplicates(list(self._copies.values()))
        self._firsts = {each.copy.place: each.first.place for each in duplicates}

    def judge(self, values):
        for value in values:
            text = self._cluster.trace(value, self._topic.name)
            histories = [each[1:] for each in read_histories(text) if each[2] == value]
            shown = {place for place, _, steps in histories if not any(kind == "lost" for kind, _ in steps)}
            stored = {place for place, copy in self._copies.items() if copy.record.value.decode() == value}
            mistakes = ["lacks a record"] * (not stored <= shown and "more record" not in text)
            for place, _, steps in histories:
                self.counts["traced records"] += 1
                mistakes += self._mistakes(place, value, steps, is_only_copy=len(histories) == 1)
            self.problems += [f"false trace ({mistake}):\n{text}" for mistake in mistakes[:1]]

    def _mistakes(self, place, value, steps, *, is_only_copy):
        parts = {kind: [own for each, own in steps if each == kind] for kind in (*_SENTENCES, "unexpected")}
        yield from (f"no situation explains {sentence!r}" for (sentence,) in parts["unexpected"])
        is_aborted = value in self._topic.aborted and place not in self._copies  # a later transaction may repeat it
        if is_aborted != (("aborted",) in parts["outcome"]):
            yield "the outcome of its transaction"
        if parts["lost"]:
            if value not in [each.value.decode() for each in self._cluster.lost_records(self._topic.name)]:
                yield "it is not lost"
            return
        copy = self._copies.get(place)
        if copy is not None and copy.send is not None:
            yield from _mistakes_of_write(copy, parts)
        if next((tuple(map(int, own)) for own in parts["copy"]), None) != self._firsts.get(place):
            yield "its duplicate"
        for group in self._groups.values() if is_only_copy else ():
            yield from self._mistakes_of_group(group, place, value, parts, is_aborted=is_aborted)

    def _mistakes_of_group(self, group, place, value, parts, *, is_aborted):
        sent = [own for own in parts["sent"] if own[2] == group.name]
        named = [_member_with(group, own[3]) for own in sent]
        received = [entry.member for entry in group.entries if entry[1:] == ("got", value)]
        self.counts["traced deliveries"] += len(received)
        self.counts["traced deliveries that are uncertain"] += sum(own[0] != "sent" for own in sent)
        if any(member not in named for member in received):
            yield f"a member of {group.name} has got it, and is not named"
        elif received and named.index(received[0]) > len(named) - 1 - named[::-1].index(received[-1]):
            yield f"the order of the members of {group.name}"
        if any(member is None and own[3] for member, own in zip(named, sent, strict=True)):
            self.counts["traced members whose id the schedule has not learned"] += 1
        has_sought = any(entry.action == "seek" for entry in group.entries)
        if any("went back behind" in own[4] for own in sent) and not has_sought:
            yield f"no member of {group.name} has sought"
        yield from _mistakes_of_departures(group, parts)
        if is_aborted:
            return
        is_committed = self._cluster.group(group.name).committed.get((self._topic.name, place[0]), 0) > place[1]
        said = {
            kind
            for kind in ("committed", "uncommitted", "waiting", "missed")
            for own in parts[kind]
            if own[0] == group.name
        }
        if said & ({"uncommitted", "waiting"} if is_committed else {"committed"}) or (received and said & {"waiting"}):
            yield f"the commit of {group.name}"
        if "missed" in said and received:
            yield f"{group.name} has not missed it"


def _mistakes_of_departures(group, parts):
    for short_id, words in parts["departed"]:
        if (member := _member_with(group, short_id)) is not None:
            actions = {entry.action for entry in group.entries if entry.member is member}
            allowed = next((own for start, own in _DEPARTURES.items() if words.startswith(start)), set())
            if allowed is not None and not allowed & actions:
                yield f"the departure of {member.name}"


def _member_with(group, short_id):
    return next((member for member_id, member in group.members.items() if short_id and short_id in member_id), None)


def _mistakes_of_write(copy, parts):
    send = copy.send
    ((client_id, acks, response),) = parts["wrote"]
    if (client_id or "") != send.producer.client_id:
        yield "its writer"
    if acks != str(send.producer.settings["acks"]).replace("-1", "all"):
        yield "its acks"
    is_acknowledged = any(" acknowledged it" in own for own in (response, *(own for (own,) in parts["retried"])))
    if acks != "0" and copy.is_acknowledged and not is_acknowledged:
        yield "its producer has got an acknowledgement"
    if is_acknowledged and not copy.is_acknowledged and send.trouble == "unanswered":
        yield "its producer has got no acknowledgement"
