"""What the times of commits show about a timer."""

import pytest

from minikafka.check.process.calm_feed import Probe, find_commit_interval

TIMER = Probe(0.0, 0.05, 2.0)


@pytest.mark.parametrize("step_s", [0.01, 5.0])
@pytest.mark.parametrize(("previous_commit_s", "second_commit_s"), [(0.0, 4.0), (0.3, 4.0), (-0.4, 4.0), (0.0, 6.0)])
def test_periodic_commits_show_a_timer_however_late_the_results_are_seen(
    step_s: float, previous_commit_s: float, second_commit_s: float
) -> None:
    first = TIMER._replace(previous_commit_s=previous_commit_s)
    assert find_commit_interval(first, Probe(2.0, 3.0, second_commit_s), step_s) == 2.0


@pytest.mark.parametrize(("step_s", "interval_s"), [(0.01, 2.0), (1.9, None)])
def test_constant_delay_shows_a_timer_unless_the_work_takes_as_long(step_s: float, interval_s: float | None) -> None:
    assert find_commit_interval(TIMER, Probe(2.0, 3.0, 5.0), step_s) == interval_s


def test_periodic_fetches_with_prompt_commits_show_no_timer() -> None:
    assert find_commit_interval(Probe(0.0, 4.99, 5.0), Probe(5.0, 9.99, 10.0), 0.01) is None
