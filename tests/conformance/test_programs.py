"""Drawing, storing and shortening programs; needs no server."""

from collections import Counter
from typing import Any, cast

import pytest

from minikafka.core.wire.versions import ApiKey
from tests.conformance.case import API_NAMES
from tests.conformance.compare import Difference
from tests.conformance.drawn.draw import drawn_program
from tests.conformance.drawn.play import Outcome, Pair, kind_of, shortened
from tests.conformance.drawn.program import Program, Step, dump, load
from tests.conformance.drawn.search import Search

VERSIONS = {API_NAMES[int(key)]: (key.min, key.max) for key in ApiKey if not key.internal}


def test_same_seed_generates_the_same_request_sequence() -> None:
    first, second = (drawn_program(7, 30, VERSIONS) for _ in range(2))
    assert first == second
    assert first != drawn_program(8, 30, VERSIONS)
    assert len(first) >= 30


def test_random_request_sequences_cover_every_api() -> None:
    """A change of the weights must not leave one out."""
    drawn = Counter(step.api for seed in range(200) for step in drawn_program(seed, 30, VERSIONS))
    assert drawn.keys() >= VERSIONS.keys()


def test_request_sequence_round_trips_through_json() -> None:
    program = drawn_program(3, 60, VERSIONS, brokers=3)
    assert load(dump(program)) == program
    assert dump([Step("heartbeat", 2)]) == '[\n {"api": "heartbeat", "version": 2}\n]\n'


class Broken:
    """Differs if a program deletes a topic after it has produced to it."""

    def play(self, program: Program, prefix: str) -> Outcome:
        """Return a difference or none."""
        apis = [step.api for step in program]
        outcome = Outcome()
        if "produce" in apis and "delete_topics" in apis[apis.index("produce") :]:
            outcome.differences = [different("delete_topics")]
        return outcome


def different(api: str, path: str = ":.responses[~a].error_code") -> Difference:
    """Return a difference of an error code."""
    return Difference(f"{api}/drawn/v1", path, "0 NONE", "3 UNKNOWN_TOPIC_OR_PARTITION")


def test_request_sequence_shrinks_to_the_steps_that_cause_the_difference() -> None:
    apis = ["fetch", "delete_topics", "produce", "fetch", "metadata", "delete_topics", "fetch"]
    program = [Step(api, 1) for api in apis]
    kind = kind_of(different("delete_topics"))
    short = shortened(cast("Pair", cast("Any", Broken())), program, kind, "")
    assert [step.api for step in short] == ["produce", "delete_topics"]


def test_differences_are_grouped_by_field_instead_of_by_topic() -> None:
    """Two topics with the same fault are one finding; two configs are not."""
    expected = "fetch responses.error_code 0 NONE 3 UNKNOWN_TOPIC_OR_PARTITION"
    assert kind_of(different("fetch")) == expected
    config = different("describe_configs", ":.results[~a].configs[retention.ms].value")
    assert kind_of(config) == "describe_configs results.configs[retention.ms].value"


class BusyPair:
    """Stands for two servers that differ in one API for seed 0, always or until all seeds have run."""

    versions, brokers = VERSIONS, 1

    def __init__(self, api: str, *, is_race: bool) -> None:
        self.known: set[str] = set()
        self._difference = Difference(f"{api}/case/v1", "records", 1, 0)
        self._is_race = is_race
        self._is_busy = True

    def play(self, program: Program, prefix: str) -> Outcome:
        self._is_busy &= prefix != "d2"
        differs = prefix.endswith("0") and (self._is_busy or not self._is_race)
        return Outcome(differences=[self._difference] if differs else [])


@pytest.mark.parametrize(
    ("api", "is_race", "fleeting"), [("share_fetch", True, 1), ("share_fetch", False, 0), ("fetch", True, 0)]
)
def test_difference_of_a_share_fetch_is_judged_by_a_second_run_without_load(api, is_race, fleeting):
    count = Search([cast("Pair", BusyPair(api, is_race=is_race))], 30, print, shortens=False).run(range(3))
    assert (count.sequences, count.different, count.fleeting) == (3, [0], fleeting)
