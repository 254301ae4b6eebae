"""A sample of the generated services, on sockets with each client library and group protocol."""

import pytest

from tests.judges.waits.seeds import run_seed
from tests.judges.waits.verdicts import judge

pytestmark = [pytest.mark.client, pytest.mark.long]


@pytest.mark.parametrize(
    ("library", "seed"), [("aiokafka", 4), ("kafka-python", 17), ("confluent-classic", 2), ("confluent-consumer", 31)]
)
def test_no_wait_ends_too_early(library, seed):
    """A busy machine can delay a wait, so only the simulated sample judges delays."""
    verdicts = list(judge(run_seed(seed, sockets=True, library=library)))
    assert verdicts
    assert [verdict for verdict in verdicts if verdict.is_wrong and verdict.fault == "early"] == []
