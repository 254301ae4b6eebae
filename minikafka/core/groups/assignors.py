"""The server-side assignors. They distribute partitions among the members of a group.

`range` and `uniform` are for consumer groups, and `simple` is for share groups. The functions have
no side effects.
DIVERGENCE(member-order): if members cannot have equally many partitions, the first have one more.
Counterpart: ConsumerGroupPartitionAssignor, RangeAssignor, UniformAssignor and its two builders,
SimpleAssignor. KIP-848, KIP-932.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence

from msgspec import Struct

from minikafka.core.base.ids import TopicId, java_hash
from minikafka.core.groups.assignable_topics import Partitions, flatten_partitions, partitions_from_pairs


class MemberSpec(Struct, frozen=True):
    """One member: its subscribed topics, ascending, and its previous target assignment."""

    topic_ids: tuple[TopicId, ...]
    assigned: Partitions = {}
    instance_id: str | None = None


class GroupSpec(Struct, frozen=True):
    """A group: its members by id, and the number of partitions of each topic.

    `homogeneous` is true if all members subscribe to the same topics.
    """

    members: Mapping[str, MemberSpec]
    partition_counts: Mapping[TopicId, int]
    homogeneous: bool


type Assignor = Callable[[GroupSpec], dict[str, Partitions]]


class _PartitionRanges:
    """Divides the partitions of one topic into ranges, from the first partition on."""

    def __init__(self, partition_count: int, member_count: int) -> None:
        self._quota, self._extra = divmod(partition_count, member_count)
        self._next = 0

    def next_range(self) -> tuple[int, ...]:
        """Return the range of the next member."""
        start = self._next
        self._next = start + self._quota + (1 if self._extra > 0 else 0)
        self._extra -= 1
        return tuple(range(start, self._next))


def assign_ranges(spec: GroupSpec) -> dict[str, Partitions]:
    """Give each member a contiguous range of the partitions of each subscribed topic.

    Static members come first, in the order of their instance ids. The others follow by member id.
    If all topics have the same number of partitions, a member gets the same partitions of each
    topic.
    """
    order = sorted(spec.members, key=lambda member_id: _member_sort_key(member_id, spec.members[member_id]))
    subscriber_counts = Counter(topic_id for member in spec.members.values() for topic_id in member.topic_ids)
    ranges = {
        topic_id: _PartitionRanges(spec.partition_counts[topic_id], count)
        for topic_id, count in subscriber_counts.items()
    }
    return {
        member_id: _without_empty_topics(
            {topic_id: ranges[topic_id].next_range() for topic_id in spec.members[member_id].topic_ids}
        )
        for member_id in order
    }


def _member_sort_key(member_id: str, member: MemberSpec) -> tuple[bool, bytes]:
    name = member_id if member.instance_id is None else member.instance_id
    # By UTF-16 code units, as Java compares.
    return member.instance_id is None, name.encode("utf-16-be", "surrogatepass")


def _without_empty_topics(partitions: Partitions) -> Partitions:
    return {topic_id: numbers for topic_id, numbers in partitions.items() if numbers}


_ROUNDS_MAX = 16
"""The limit of balancing rounds. If subscriptions overlap, a round about halves the imbalance."""


def assign_heterogeneous(spec: GroupSpec) -> dict[str, Partitions]:
    """Distribute partitions about evenly among members with different subscriptions."""
    builder = _HeterogeneousBuilder(spec)
    builder.keep_current_partitions()
    builder.assign_free_partitions()
    builder.balance_partitions()
    return builder.build_assignment()


class _HeterogeneousBuilder:
    """The assignment while it is computed. Members have numbers, in the order of the group."""

    def __init__(self, spec: GroupSpec) -> None:
        self._spec = spec
        self._members = list(spec.members)
        self._sizes = [0] * len(self._members)
        self._subscribers: dict[TopicId, list[int]] = {}
        for number, member in enumerate(spec.members.values()):
            for topic_id in member.topic_ids:
                self._subscribers.setdefault(topic_id, []).append(number)
        self._owners: dict[TopicId, list[int | None]] = {
            topic_id: [None] * spec.partition_counts[topic_id] for topic_id in self._subscribers
        }
        # Start with the topic that has the most partitions per subscriber.
        self._topics = sorted(self._subscribers, key=self._topic_sort_key)

    def _topic_sort_key(self, topic_id: TopicId) -> tuple[float, int, TopicId]:
        count = len(self._subscribers[topic_id])
        return -self._spec.partition_counts[topic_id] / count, count, topic_id

    def keep_current_partitions(self) -> None:
        """Keep the previous partitions of each member if it still subscribes to their topics."""
        for member, spec in enumerate(self._spec.members.values()):
            for topic_id, partitions in spec.assigned.items():
                if topic_id in spec.topic_ids:
                    for partition in partitions:
                        self._assign_partition(topic_id, partition, member)

    def _assign_partition(self, topic_id: TopicId, partition: int, member: int) -> None:
        former = self._owners[topic_id][partition]
        if former is not None:
            self._sizes[former] -= 1
        self._owners[topic_id][partition] = member
        self._sizes[member] += 1

    def _least_loaded_member(self, topic_id: TopicId) -> int:
        return min(self._subscribers[topic_id], key=lambda member: (self._sizes[member], member))

    def assign_free_partitions(self) -> None:
        """Assign free partitions to the members that have the fewest."""
        for topic_id in self._topics:
            for partition, owner in enumerate(self._owners[topic_id]):
                if owner is None:
                    self._assign_partition(topic_id, partition, self._least_loaded_member(topic_id))

    def balance_partitions(self) -> None:
        """Move partitions as long as this makes the assignment more even."""
        topics = [topic_id for topic_id in self._topics if len(self._subscribers[topic_id]) > 1]
        for _ in range(_ROUNDS_MAX):
            if not sum(self._balance_topic(topic_id) for topic_id in topics):
                return

    def _balance_topic(self, topic_id: TopicId) -> int:
        """Balance one topic among its subscribers, and return the number of moved partitions."""
        owned: dict[int, list[int]] = {}
        for partition, owner in enumerate(self._owners[topic_id]):
            assert owner is not None
            owned.setdefault(owner, []).append(partition)
        moved = 0
        while True:
            givers = [member for member, partitions in owned.items() if partitions]
            most = max(givers, key=lambda member: (self._sizes[member], member), default=None)
            least = self._least_loaded_member(topic_id)
            # With a difference of one, a move would only reverse the imbalance.
            if most is None or self._sizes[most] - self._sizes[least] <= 1:
                return moved
            partition = owned[most].pop()
            self._assign_partition(topic_id, partition, least)
            moved += 1

    def build_assignment(self) -> dict[str, Partitions]:
        """Return the finished assignment."""
        pairs: list[list[tuple[TopicId, int]]] = [[] for _ in self._members]
        for topic_id, owners in self._owners.items():
            for partition, owner in enumerate(owners):
                assert owner is not None
                pairs[owner].append((topic_id, partition))
        return dict(zip(self._members, map(partitions_from_pairs, pairs), strict=True))


def assign_uniformly(spec: GroupSpec) -> dict[str, Partitions]:
    """Distribute all partitions. Members with equal subscriptions get about equally many."""
    if not spec.members:
        return {}
    return _assign_homogeneous(spec) if spec.homogeneous else assign_heterogeneous(spec)


def _assign_homogeneous(spec: GroupSpec) -> dict[str, Partitions]:
    topic_ids = next(iter(spec.members.values())).topic_ids
    if not topic_ids:
        return {}
    taken = set(flatten_partitions(*(member.assigned for member in spec.members.values())))
    free = [
        (topic_id, number)
        for topic_id in topic_ids
        for number in range(spec.partition_counts[topic_id])
        if (topic_id, number) not in taken
    ]
    total = sum(spec.partition_counts[topic_id] for topic_id in topic_ids)
    quota, extra = divmod(total, len(spec.members))
    kept: dict[str, list[tuple[TopicId, int]]] = {}
    room: dict[str, int] = {}
    for member_id, member in spec.members.items():
        member_quota = quota + (1 if extra > 0 else 0)
        extra -= 1
        current = [pair for pair in flatten_partitions(member.assigned) if pair[0] in topic_ids]
        # Members keep as much as their quota allows, because a moving partition pauses.
        kept[member_id] = current[:member_quota]
        free += current[member_quota:]
        room[member_id] = member_quota - len(kept[member_id])
    unassigned = iter(free)
    for member_id, count in room.items():
        kept[member_id] += [pair for _, pair in zip(range(count), unassigned, strict=False)]
    return {member_id: partitions_from_pairs(pairs) for member_id, pairs in kept.items()}


_Partition = tuple[TopicId, int]
_Owners = dict[_Partition, list[str]]


def assign_share_partitions(spec: GroupSpec, assignable: Partitions) -> dict[str, Partitions]:
    """Return the partitions that each member reads. Several members can read the same partition.

    First, each member gets one partition, chosen by the hash of its id. Then it keeps its previous
    partitions that no member got in this way, up to its share. Finally, the other partitions
    are distributed in turn.

    Args:
        assignable: the partitions that have share state.
    """
    candidates = {
        member_id: _assignable_partitions(member.topic_ids, assignable) for member_id, member in spec.members.items()
    }
    by_hash = _assign_by_member_hash(candidates)
    if spec.homogeneous:
        owners = _assign_rest_homogeneous(spec, candidates, by_hash)
    else:
        owners = _assign_rest_heterogeneous(spec, candidates, by_hash)
    by_member: dict[str, list[_Partition]] = {member_id: [] for member_id in spec.members}
    for partition, member_ids in owners.items():
        for member_id in dict.fromkeys(member_ids):
            by_member[member_id].append(partition)
    return {member_id: partitions_from_pairs(partitions) for member_id, partitions in by_member.items()}


def _assignable_partitions(topic_ids: Iterable[TopicId], assignable: Partitions) -> list[_Partition]:
    return [(topic_id, number) for topic_id in topic_ids for number in assignable.get(topic_id, ())]


def _assign_by_member_hash(candidates: Mapping[str, Sequence[_Partition]]) -> _Owners:
    """Give each member one partition, chosen by the hash of its id."""
    by_hash: _Owners = {}
    for member_id, partitions in candidates.items():
        if partitions:
            # Java's remainder has the sign of the hash; this is its absolute value.
            partition = partitions[abs(java_hash(member_id)) % len(partitions)]
            by_hash.setdefault(partition, []).append(member_id)
    return by_hash


def _assign_rest_homogeneous(
    spec: GroupSpec, candidates: Mapping[str, Sequence[_Partition]], by_hash: _Owners
) -> _Owners:
    """Assign the remaining partitions to members with equal subscriptions."""
    partitions = next(iter(candidates.values()), ())
    share = -(-len(partitions) // max(1, len(candidates)))
    owners = {partition: list(by_hash.get(partition, ())) for partition in partitions}
    counts = Counter(member_id for member_ids in by_hash.values() for member_id in member_ids)
    for member_id, member in spec.members.items():
        for partition in flatten_partitions(member.assigned):
            if partition in owners and partition not in by_hash and counts[member_id] < share:
                owners[partition].append(member_id)
                counts[member_id] += 1
    turn = [member_id for member_id in candidates if counts[member_id] <= share]
    for member_ids in owners.values():
        if member_ids:
            continue
        while counts[turn[0]] > share:
            turn.pop(0)
        member_id = turn.pop(0)
        member_ids.append(member_id)
        counts[member_id] += 1
        turn.append(member_id)
    return owners


def _assign_rest_heterogeneous(
    spec: GroupSpec, candidates: Mapping[str, Sequence[_Partition]], by_hash: _Owners
) -> _Owners:
    """Assign the remaining partitions to members with different subscriptions."""
    owners = {partition: list(member_ids) for partition, member_ids in by_hash.items()}
    kept: _Owners = {}
    readers: dict[TopicId, list[str]] = {}
    for member_id, member in spec.members.items():
        for topic_id in member.topic_ids:
            readers.setdefault(topic_id, []).append(member_id)
        for partition in flatten_partitions(member.assigned):
            if partition in candidates[member_id] and partition not in by_hash:
                kept.setdefault(partition, []).append(member_id)
    owners |= kept
    turns: dict[TopicId, int] = {}
    for partition in dict.fromkeys(partition for partitions in candidates.values() for partition in partitions):
        if partition in owners:
            continue
        topic_id = partition[0]
        turn = turns.get(topic_id, 0)
        owners[partition] = [readers[topic_id][turn % len(readers[topic_id])]]
        turns[topic_id] = turn + 1
    return owners
