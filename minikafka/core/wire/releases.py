"""The releases of Apache Kafka that a cluster can emulate: their APIs, versions and features.

The tables have the ApiVersions response of a broker with default configs; a conformance test
compares them with the real brokers. The brokers of 2.8 to 3.2 use ZooKeeper. `versions` has what
minikafka serves. KIP-35, KIP-584, KIP-896.

DIVERGENCE(older-releases): apart from `core/base/release_rules.py`, everything else is as in the
newest release.
"""

import re
from collections.abc import Mapping
from functools import cache

from msgspec import Struct

from minikafka.core.base.words import format_list
from minikafka.core.config.values import NEWEST_RELEASE
from minikafka.core.wire.versions import SERVED, ApiKey

# Lowest and highest listed version of each API.
_VERSIONS = """
key 2.8  3.0  3.1  3.2  3.3  3.4  3.5  3.6  3.7  3.8  3.9  4.0  4.1  4.2  4.3  4.4
0   0-9  0-9  0-9  0-9  0-9  0-9  0-9  0-9  0-10 0-11 0-11 0-12 0-13 0-13 0-13 0-13
1   0-12 0-12 0-13 0-13 0-13 0-13 0-15 0-15 0-16 0-16 0-17 4-17 4-18 4-18 4-18 4-18
2   0-6  0-7  0-7  0-7  0-7  0-7  0-8  0-8  0-8  0-8  0-9  1-10 1-10 1-11 1-11 1-11
3   0-11 0-11 0-12 0-12 0-12 0-12 0-12 0-12 0-12 0-12 0-12 0-13 0-13 0-13 0-13 0-13
4   0-5  0-5  0-5  0-6  -    -    -    -    -    -    -    -    -    -    -    -
5   0-3  0-3  0-3  0-3  -    -    -    -    -    -    -    -    -    -    -    -
6   0-7  0-7  0-7  0-7  -    -    -    -    -    -    -    -    -    -    -    -
7   0-3  0-3  0-3  0-3  -    -    -    -    -    -    -    -    -    -    -    -
8   0-8  0-8  0-8  0-8  0-8  0-8  0-8  0-8  0-9  0-9  0-9  2-9  2-9  2-10 2-10 2-10
9   0-7  0-8  0-8  0-8  0-8  0-8  0-8  0-8  0-9  0-9  0-9  1-9  1-9  1-10 1-10 1-10
10  0-3  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-5  0-6  0-6  0-6  0-6  0-6  0-6
11  0-7  0-7  0-7  0-9  0-9  0-9  0-9  0-9  0-9  0-9  0-9  0-9  0-9  0-9  0-9  0-9
12  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4
13  0-4  0-4  0-4  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5
14  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5
15  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-5  0-6  0-6  0-6  0-6  0-6
16  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-5  0-5  0-5  0-5  0-5  0-5  0-5
17  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1
18  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-4  0-4  0-4  0-4  0-4  0-5
19  0-7  0-7  0-7  0-7  0-7  0-7  0-7  0-7  0-7  0-7  0-7  2-7  2-7  2-7  2-7  2-7
20  0-6  0-6  0-6  0-6  0-6  0-6  0-6  0-6  0-6  0-6  0-6  1-6  1-6  1-6  1-6  1-6
21  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2
22  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-5  0-5  0-5  0-5  0-5  0-5  0-5
23  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  2-4  2-4  2-4  2-4  2-4
24  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-4  0-4  0-5  0-5  0-5  0-5  0-5  0-5  0-5
25  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-4  0-4  0-4  0-4  0-4  0-4  0-4
26  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-4  0-4  0-5  0-5  0-5  0-5  0-5
27  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  1-1  1-1  1-2  1-2  1-2
28  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-4  0-4  0-5  0-5  0-5  0-5  0-6
29  0-2  0-2  0-2  0-2  0-3  0-3  0-3  0-3  0-3  0-3  0-3  1-3  1-3  1-3  1-3  1-3
30  0-2  0-2  0-2  0-2  0-3  0-3  0-3  0-3  0-3  0-3  0-3  1-3  1-3  1-3  1-3  1-3
31  0-2  0-2  0-2  0-2  0-3  0-3  0-3  0-3  0-3  0-3  0-3  1-3  1-3  1-3  1-3  1-3
32  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  0-4  1-4  1-4  1-4  1-4  1-4
33  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2
34  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  1-2  1-2  1-2  1-2  1-2
35  0-2  0-2  0-2  0-3  0-4  0-4  0-4  0-4  0-4  0-4  0-4  1-4  1-4  1-4  1-5  1-5
36  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2
37  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3  0-3
38  0-2  0-2  0-2  0-2  -    -    -    0-3  0-3  0-3  0-3  1-3  1-3  1-3  1-3  1-3
39  0-2  0-2  0-2  0-2  -    -    -    0-2  0-2  0-2  0-2  1-2  1-2  1-2  1-2  1-2
40  0-2  0-2  0-2  0-2  -    -    -    0-2  0-2  0-2  0-2  1-2  1-2  1-2  1-2  1-2
41  0-2  0-2  0-2  0-2  -    -    -    0-3  0-3  0-3  0-3  1-3  1-3  1-3  1-3  1-3
42  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-3
43  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2  0-2
44  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1
45  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-1  0-1  0-1  0-1
46  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0
47  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0
48  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1
49  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-1
50  0-0  0-0  0-0  0-0  -    -    0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0
51  0-0  0-0  0-0  0-0  -    -    0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0
55  -    -    -    -    0-1  0-1  0-1  0-1  0-1  0-1  0-2  0-2  0-2  0-2  0-2  0-2
56  0-0  0-0  0-0  0-1  -    -    -    -    -    -    -    -    -    -    -    -
57  0-0  0-0  0-0  0-0  0-1  0-1  0-1  0-1  0-1  0-1  0-1  0-2  0-2  0-2  0-2  0-2
60  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-1  0-1  0-1  0-2  0-2  0-2  0-2  0-2
61  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0
64  -    -    -    -    0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0
65  -    0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0
66  -    0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-0  0-1  0-1  0-1  0-2  0-2  0-2  0-2
67  -    0-0  0-0  0-0  -    -    -    -    -    -    -    -    -    -    -    -
68  -    -    -    -    -    -    -    -    0-0  0-0  0-0  0-1  0-1  0-1  0-1  0-1
69  -    -    -    -    -    -    -    -    -    0-0  0-0  0-1  0-1  0-1  0-1  0-1
74  -    -    -    -    -    -    -    -    0-0  0-0  0-0  0-0  0-1  0-1  0-1  0-1
75  -    -    -    -    -    -    -    -    -    0-0  0-0  0-0  0-0  0-0  0-0  0-0
76  -    -    -    -    -    -    -    -    -    -    -    -    1-1  1-1  1-1  1-1
77  -    -    -    -    -    -    -    -    -    -    -    -    1-1  1-1  1-1  1-1
78  -    -    -    -    -    -    -    -    -    -    -    -    1-1  1-2  1-2  1-2
79  -    -    -    -    -    -    -    -    -    -    -    -    1-1  1-2  1-2  1-2
80  -    -    -    -    -    -    -    -    -    -    0-0  0-0  0-0  0-1  0-1  0-1
81  -    -    -    -    -    -    -    -    -    -    0-0  0-0  0-0  0-0  0-0  0-0
83  -    -    -    -    -    -    -    -    -    -    -    -    0-0  0-0  0-0  0-0
84  -    -    -    -    -    -    -    -    -    -    -    -    0-0  0-0  0-0  0-0
85  -    -    -    -    -    -    -    -    -    -    -    -    0-0  0-1  0-1  0-1
86  -    -    -    -    -    -    -    -    -    -    -    -    0-0  0-0  0-0  0-0
87  -    -    -    -    -    -    -    -    -    -    -    -    0-0  0-1  0-1  0-1
88  -    -    -    -    -    -    -    -    -    -    -    -    -    0-0  0-0  0-1
89  -    -    -    -    -    -    -    -    -    -    -    -    -    0-0  0-0  0-1
90  -    -    -    -    -    -    -    -    -    -    -    -    0-0  0-1  0-1  0-1
91  -    -    -    -    -    -    -    -    -    -    -    -    0-0  0-0  0-0  0-0
92  -    -    -    -    -    -    -    -    -    -    -    -    0-0  0-0  0-0  0-0
93  -    -    -    -    -    -    -    -    -    -    -    -    -    -    -    0-0
94  -    -    -    -    -    -    -    -    -    -    -    -    -    -    -    0-0
"""

# Lowest and highest supported level of each feature, and the level in a new cluster.
_FEATURES = """
feature                           3.9     4.0     4.1     4.2     4.3     4.4
metadata.version                  1-21:21 7-25:25 7-27:27 7-29:29 7-30:30 7-33:33
kraft.version                     0-1:1   0-1:1   0-1:1   0-1:1   0-1:1   0-1:1
transaction.version               -       0-2:2   0-2:2   0-2:2   0-2:2   0-2:2
group.version                     -       0-1:1   0-1:1   0-1:1   0-1:1   0-1:1
eligible.leader.replicas.version  -       0-1:0   0-1:1   0-1:1   0-1:1   0-1:1
share.version                     -       -       0-1:0   0-1:1   0-1:1   0-2:2
streams.version                   -       -       -       0-1:1   0-1:1   0-1:1
"""

# The highest metadata.version, which is the only feature of these releases.
_METADATA_LEVELS = {"3.3": 7, "3.4": 8, "3.5": 11, "3.6": 14, "3.7": 19, "3.8": 20}

RELEASES: tuple[str, ...] = tuple(_VERSIONS.split("\n", 2)[1].split()[1:])
"""The names of all releases, oldest first."""

_ONLY_LISTED = (4, 5, 6, 7, ApiKey.ALTER_PARTITION, ApiKey.ALLOCATE_PRODUCER_IDS)
"""APIs between brokers. A broker with ZooKeeper has one listener for everything, and lists them."""

_TELEMETRY = (ApiKey.GET_TELEMETRY_SUBSCRIPTIONS, ApiKey.PUSH_TELEMETRY)

_PRODUCE_FROM = 3
"""Lowest version of Produce that 4.0 and later accept.

They list it from 0 on, because librdkafka before 2.11 otherwise sends gzip, snappy and lz4
uncompressed (KAFKA-18659).
"""


class FeatureRange(Struct, frozen=True):
    """The supported levels of a feature, and the level in a new cluster."""

    lowest: int
    highest: int
    initial: int


class Release(Struct, frozen=True):
    """One release of Apache Kafka.

    Attributes:
        in_kafka: lowest and highest version of each API that the real broker lists.
        listed: key, lowest and highest version of each API that a broker lists here.
        with_telemetry: `listed` while there is a client metrics subscription. Kafka lists these
            APIs if the broker has a plugin for such metrics (KIP-714).
        served: the versions of each API that clients can use here.
    """

    name: str
    in_kafka: Mapping[int, tuple[int, int]]
    listed: tuple[tuple[int, int, int], ...]
    with_telemetry: tuple[tuple[int, int, int], ...]
    served: Mapping[int, range]
    features: Mapping[str, FeatureRange]


def normalize_kafka_version(version: str | float) -> str:
    """Return the name of a release, for example "3.9" for 3.9, "v3.9" and "3.9.1".

    Raises:
        ValueError: there is no such release, or it cannot be emulated.
    """
    match = re.fullmatch(r"v?([0-9]+\.[0-9]+)(\.[0-9]+)?", str(version).strip())
    if match is None or match[1] not in RELEASES:
        raise ValueError(f"version must be {format_list(RELEASES, 'or')}, not {version!r}")
    return match[1]


@cache
def get_release(name: str = NEWEST_RELEASE) -> Release:
    """Return a release by its name in `RELEASES`."""
    in_kafka = {int(key): (lowest, highest) for key, (lowest, highest) in _parse_table_column(_VERSIONS, name).items()}
    old = name < "4.0"
    listed: list[tuple[int, int, int]] = []
    served: dict[int, range] = {}
    for key, (lowest, highest) in in_kafka.items():
        if key in _ONLY_LISTED:
            listed.append((key, lowest, highest))
        elif key in SERVED:
            row = SERVED[key]
            highest = min(highest, row.max)
            rejects = key == ApiKey.PRODUCE and not old
            first = max(_PRODUCE_FROM if rejects else lowest, row.min)
            listed.append((key, lowest if key == ApiKey.PRODUCE else first, highest))
            served[key] = range(first, highest + 1)
    telemetry = [] if name < "3.7" else [(int(key), 0, 0) for key in _TELEMETRY]
    served |= {key: range(1) for key, _, _ in telemetry}
    return Release(
        name,
        in_kafka,
        tuple(listed),
        tuple(sorted(listed + telemetry)),
        served,
        _feature_ranges(name),
    )


def _feature_ranges(name: str) -> dict[str, FeatureRange]:
    if name < "3.9":
        level = _METADATA_LEVELS.get(name)
        return {} if level is None else {"metadata.version": FeatureRange(1, level, level)}
    return {feature: FeatureRange(*levels) for feature, levels in _parse_table_column(_FEATURES, name).items()}


def _parse_table_column(table: str, release: str) -> dict[str, tuple[int, ...]]:
    """Return the numbers of one release by the first word of their row."""
    head, *rows = table.strip().splitlines()
    position = head.split().index(release)
    cells = {row.split()[0]: row.split()[position] for row in rows}
    return {
        first: tuple(int(number) for number in re.split("[-:]", cell)) for first, cell in cells.items() if cell != "-"
    }
