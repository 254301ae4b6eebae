"""Compares the losses of all episodes, so that one mistake gets one story. Pure.

Requests show that a record was committed without its result, but not always why. Another episode can settle that.
"""

from collections.abc import Sequence

from msgspec.structs import replace

from minikafka.check.anomaly_cause import COMMITS_WITHOUT_RESULT, EARLY_COMMITS, AnomalyCause
from minikafka.check.judging.findings import Finding
from minikafka.check.observation.application_run import CONFIRMING_KILL, PlayedEpisode

_HIDDEN_BY_KILL = (*EARLY_COMMITS, AnomalyCause.ERROR_SWALLOWED)
"""Up to a commit, a program that is still writing looks like one that has given up or is closing its consumer."""
_LIKE_A_TIMEOUT = (
    AnomalyCause.COMMITTED_EARLY,
    AnomalyCause.HIGHEST_OFFSET,
    AnomalyCause.NOT_FLUSHED,
    AnomalyCause.DROPPED,
)
_WITHOUT_EXIT = (AnomalyCause.ERROR_SWALLOWED, AnomalyCause.DROPPED)
"""The other mistakes lose a record only if its process ends, so they cannot explain a loss without an exit."""


class LossCauses:
    """The causes that remain if each loss counts towards the mistake that explains it best.

    Args:
        findings: the findings that fail the check, each with its episode.

    Attributes:
        remaining: the causes that keep a story.
        undetermined: the causes to which only guesses point.
    """

    def __init__(self, findings: Sequence[tuple[Finding, PlayedEpisode]]) -> None:
        self._observed = {finding.cause for finding, _ in findings}
        self._losses: list[Finding] = []
        self._error_free: set[AnomalyCause] = set()
        for finding, episode in findings:
            loss = self._with_observed_alternative(finding)
            if loss.cause in COMMITS_WITHOUT_RESULT:
                self._losses.append(loss)
                if not episode.has_failed_write:
                    self._error_free.add(loss.cause)
        self.remaining = {finding.cause for finding, _ in findings if self._best_cause(finding) is finding.cause}
        proven = {finding.cause for finding, episode in findings if not self.is_guess(finding, episode)}
        self.undetermined = self._observed - proven

    def attribute(self, finding: Finding) -> Finding:
        """Count a loss without its story if another episode shows a mistake that explains it."""
        cause = self._best_cause(finding)
        if cause is finding.cause or cause not in self.remaining:
            return finding
        return replace(finding, cause=cause, steps=[])

    def is_guess(self, finding: Finding, episode: PlayedEpisode) -> bool:
        """Return True if a kill has hidden the cause of a loss, and no early commit is known that explains it."""
        is_hidden = episode.is_cut_short and self._with_observed_alternative(finding).cause in _HIDDEN_BY_KILL
        return is_hidden and self._error_free.isdisjoint(EARLY_COMMITS)

    def _with_observed_alternative(self, finding: Finding) -> Finding:
        observed = (cause for cause in finding.alternative_causes if cause in self._observed)
        return replace(finding, cause=next(observed, finding.cause))

    def _best_cause(self, finding: Finding) -> AnomalyCause:
        """A loss in a retry topic shows only a place. A mistake that also loses other records explains it."""
        cause = self._simplest_cause(finding)
        if cause is not AnomalyCause.LOST_ON_THE_WAY:
            return cause
        mistakes = set(map(self._simplest_cause, self._losses)) - {cause}
        if cause in self._error_free:
            mistakes.discard(AnomalyCause.ERROR_SWALLOWED)
        return next(filter(mistakes.__contains__, COMMITS_WITHOUT_RESULT), cause)

    def _simplest_cause(self, finding: Finding) -> AnomalyCause:
        """Prefer an early commit without any failed write, a loss with fewer faults, and then an ignored error."""
        loss = self._with_observed_alternative(finding)
        if loss.cause not in COMMITS_WITHOUT_RESULT:
            return loss.cause
        cause = next(filter(self._error_free.__contains__, EARLY_COMMITS), self._cause_with_fewest_faults(loss))
        if cause is AnomalyCause.DROPPED:  # without an early commit, the record would have come again
            cause = next((other.cause for other in self._losses if other.cause in EARLY_COMMITS), cause)
        # A held write can time out. If the program goes on after errors, it then seems to commit early.
        may_follow_timeout = cause in _LIKE_A_TIMEOUT and cause not in self._error_free
        if may_follow_timeout and AnomalyCause.ERROR_SWALLOWED in map(self._cause_with_fewest_faults, self._losses):
            return AnomalyCause.ERROR_SWALLOWED
        is_other_mistake = loss.has_kept_running and loss.cause in _WITHOUT_EXIT and cause not in _WITHOUT_EXIT
        return loss.cause if is_other_mistake else cause

    def _cause_with_fewest_faults(self, loss: Finding) -> AnomalyCause:
        """Return the cause of the loss that needed the smallest part of this loss's faults."""
        faults = {*loss.faults, CONFIRMING_KILL}
        simpler = [other for other in self._losses if {*other.faults, CONFIRMING_KILL} < faults]
        return min(simpler, key=lambda other: len({*other.faults, CONFIRMING_KILL}), default=loss).cause
