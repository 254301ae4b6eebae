"""The lag of a group over several partitions, which every view computes in the same way."""

from collections.abc import Sequence


def sum_lags(lags: Sequence[int]) -> int:
    """Return the total lag, which is 0 only if each lag is.

    A committed offset beyond the end of its log has a negative lag. The backlog of another partition
    must not cancel it out, so then only the negative lags count.

    >>> sum_lags([7, 0, 2]), sum_lags([7, -7, 0])
    (9, -7)
    """
    return sum(lag for lag in lags if lag < 0) or sum(lags)
