"""Checks the records, clients and numbers in a line whose cause is true. Each function returns a mistake, or None."""

from tests.judges.duplicates.write_truth import find_split_keys


def _first_mistake(**is_right):
    return next((name.replace("_", " ") for name, holds in is_right.items() if not holds), None)


def check_copies(claim, duplicates):
    named = [each for each in duplicates if each.copy.place in claim.places]
    idempotence = {bool(each.previous.send.producer.settings["idempotent"]) for each in named}
    count = int(claim.find("count")[0])
    writers = {each.copy.send.producer.client_id for each in duplicates}
    return _first_mistake(
        the_offsets=len(named) == len(claim.places),
        the_count=len(named) < count <= len(duplicates) if claim.find("shortened") else count == len(named),
        the_clients=set(claim.find("client")) <= writers,
        the_advice=not claim.find("lacks idempotence") and all(each.previous.is_acknowledged for each in named)
        if claim.find("short delay")
        else idempotence == {not claim.find("lacks idempotence")},
    )


def _are_among(short_ids, members):
    """Return True if there are ids, and each belongs to one of these members."""
    ids = [key for member in members for key, each in member.group.members.items() if each is member]
    return bool(short_ids) and all(any(short_id in each for each in ids) for short_id in short_ids)


def names_handover(claim, handover):
    formers, _ = claim.members
    return any(_are_among([short_id], [handover.member]) for short_id in formers)


def check_handovers(claim, handovers):
    formers, successors = claim.members
    named = [each for each in handovers if names_handover(claim, each)]
    return _first_mistake(
        too_many_offsets=claim.places <= {*each.again for each in handovers},
        too_few_offsets=claim.find("shortened") or all(each.twice <= claim.places for each in named),
        the_former_member=_are_among(formers, [each.member for each in handovers]),
        the_successor=_are_among(successors, [*each.successors for each in handovers]),
    )


def check_backward_commit(claim, commit):
    formers, _ = claim.members
    return _first_mistake(
        the_offsets=claim.change == (commit.before, commit.after),
        the_owner=not claim.find("foreign partition"),
        the_member=_are_among(formers, [commit.member]) or commit.is_transactional,
    )


def is_event_of(event, commit):
    """Return True if a `commit` event describes this commit."""
    has_member = commit.is_transactional or commit.member.group.members.get(event.member_id) is commit.member
    return has_member and (event.partition, event.previous, event.offset) == commit[1:]


def check_aborted(claim, group, places):
    """Check a line about aborted records; `places` are those of the readable ones."""
    return _first_mistake(
        the_offsets=claim.places.isdisjoint(places),
        the_count=int(claim.find("count")[0]) == len(group.topic.aborted.intersection(group.values())),
    )


def check_keys(claim, topic, copies):
    keys = find_split_keys(copies)
    return _first_mistake(
        the_count=int(claim.find("count")[0]) == len(keys),
        the_key=claim.find("key")[0].encode() in keys,
        the_cause=claim.change == (topic.grown_from, topic.partitions)
        if topic.grown_from
        else claim.hashes <= topic.hashes,
    )
