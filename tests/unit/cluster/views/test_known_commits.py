"""A commit point covers exactly those records of another log that were committed."""

from types import SimpleNamespace

import pytest

from minikafka.cluster.views.known_commits import CommitPoint
from minikafka.core.log.epoch_cache import EpochCache


@pytest.mark.parametrize(
    ("point", "epochs", "log_end", "expected"),
    [
        pytest.param(CommitPoint(8, ((0, 0),)), [(0, 0), (1, 10)], 10, 8, id="clean election"),
        pytest.param(CommitPoint(8, ((0, 0),)), [(0, 0), (1, 5)], 20, 5, id="unclean election"),
        pytest.param(CommitPoint(8, ((0, 0), (1, 3))), [(0, 0), (2, 6)], 9, 3, id="epoch that the log lacks"),
        pytest.param(CommitPoint(4, ((0, 0), (1, 9))), [(0, 0), (1, 9)], 12, 4, id="epoch above the watermark"),
        pytest.param(CommitPoint(8, ((0, 0),)), [(1, 0)], 9, 0, id="empty disk"),
        pytest.param(CommitPoint(8, ()), [], 0, 0, id="no epochs"),
    ],
)
def test_committed_end_in_another_log(point, epochs, log_end, expected):
    assert point.end_in(SimpleNamespace(epochs=EpochCache(epochs), log_end_offset=log_end)) == expected
