"""Compares the cluster's missed ranges with the truth."""

from collections import Counter

from minikafka import KafkaError
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.waits.group_misses import find_misses


class Verdict:
    """The problems and the counts of one run. A record counts once for each group, however often it is judged.

    Args:
        may_be_late: a later answer may list a miss, because a real client can know its position long before it fetches.
    """

    def __init__(self, *, may_be_late):
        self._may_be_late = may_be_late
        self._unlisted = {}
        self._problems = []
        self.answers = Counter()
        self._records = set()

    @property
    def problems(self):
        return [*self._problems, *self._unlisted.values()]

    @property
    def counts(self):
        return self.answers + Counter(name for name, _, _ in self._records)

    async def judge(self, schedule):
        for group in schedule.groups:
            if group.plan.name and group.has_begun:
                self._judge_group(schedule, group)

    def ask_once_more(self, schedule):
        """Look for the misses that were not listed yet, in a run that ends without the rest at which they are due."""
        for group in dict.fromkeys(group for group, _ in self._unlisted if group in schedule.groups):
            certain, uncertain = self._ask(schedule, group)
            schedule.story += [f"      {group.plan.name} at the end: {_describe(each)}" for each in certain + uncertain]
            self._check_missed(schedule, group, [*certain, *uncertain])

    def _judge_group(self, schedule, group):
        certain, uncertain = self._ask(schedule, group)
        schedule.story += [f"      {group.plan.name} listed: {_describe(each)}" for each in certain]
        schedule.story += [f"      {group.plan.name} uncertain: {_describe(each)}" for each in uncertain]
        received = group.received
        problems = [
            self._check_listed(schedule, group, each, offset, received)
            for each in certain
            for offset in range(each.start_offset, each.end_offset)
        ]
        problems += [f"the judge cannot explain the miss of {each}" for each in group.missed if not group.causes[each]]
        needless = [each for each in uncertain if not group.has_outlived(each.partition, each.end_offset)]
        if needless and not schedule.plan.has_default_ids:
            problems.append(f"uncertain with own client ids: {_describe(needless[0])}")
        for problem in filter(None, problems):
            if (text := f"{group.plan.name}: {problem}") not in self._problems:
                self._problems.append(text)
                schedule.story.append(f"      PROBLEM {problem}")
        self._check_missed(schedule, group, [*certain, *uncertain])

    def _check_missed(self, schedule, group, ranges):
        named = {(each.partition, offset) for each in ranges for offset in range(each.start_offset, each.end_offset)}
        for record in (each for each in schedule.written if each in group.missed):
            if (record.partition, record.offset) in named:
                if self._may_be_late and self._unlisted.pop((group, record), None):
                    self._records.add(("listed only in a later answer", group, record))
            elif kind := _blind_spot(schedule, group, record):
                self._records.add((f"not listed: {kind}", group, record))
            elif (group, record) not in self._unlisted:
                problem = f"not listed: {record}, missed by {sorted(group.causes[record])}"
                self._unlisted[group, record] = f"{group.plan.name}: {problem}"
                schedule.story.append(f"      PROBLEM {problem}")

    def _ask(self, schedule, group):
        """Return the certain and the uncertain ranges."""
        cluster, name = schedule.cluster, group.plan.name
        ids = "default" if schedule.plan.has_default_ids else "own"
        readers = "one group" if len(schedule.groups) == 1 else "several groups"
        if not all(each.plan.name for each in schedule.groups):
            readers = "a reader without a group"
        self.answers[f"answers with {ids} ids, {readers}"] += 1
        try:
            return cluster.missed_records(name), []
        except KafkaError:
            if cluster.group(name).state != "Dead":
                raise
            return [], []
        except RuntimeError as error:
            if "client.id" not in str(error) and "deleted topic" not in str(error):
                raise
        self.answers[f"answers with {ids} ids, {readers}: uncertain"] += 1
        misses = find_misses(brokers_of(cluster), name)
        return misses.certain, misses.uncertain

    def _check_listed(self, schedule, group, listed, offset, received):
        """Return the problem of a listed offset, if any. Several records can have had that offset."""
        records = [each for each in schedule.written if (each.partition, each.offset) == (listed.partition, offset)]
        if not records:
            return f"listed wrongly: no readable record was at {listed.partition}:{offset}"
        open_records = [
            each for each in records if group.causes[each] and (listed.was_sent or each.value not in received)
        ]
        if not open_records:
            state = "was received" if records[-1].value in received else "is not missed"
            return f"listed wrongly as {listed.reason}: {records[-1]} {state}"
        for record in open_records:
            # If the brokers could not see the skip, its deletion is the first that they know of the miss.
            is_deletion = listed.reason == record.fate and _blind_spot(schedule, group, record)
            if listed.reason in group.causes[record] or is_deletion:
                remark = " (received, but never committed)" * (record.value in received)
                self._records.add((f"listed: {listed.reason}{remark}", group, record))
                return None
        return f"wrong reason {listed.reason}: {record} was missed by {sorted(group.causes[record])}"


def _blind_spot(schedule, group, record):
    """Return why the brokers cannot see this miss, as the manual says; None if they can."""
    if record in group.prefetchable:
        return "a seek within prefetched records"
    if group.is_miss_of_a_stranger(record):
        return "a consumer with assign() has not committed yet"
    return None


def _describe(each):
    return f"{each.partition}:{each.start_offset}..{each.end_offset - 1} {each.reason}" + " (sent)" * each.was_sent
