"""Delays metadata until it contains this broker's own registration.

A broker that restarts first replays old metadata, in which it may still be a leader. If it took
these roles, it could lead in an epoch that is over, with a disk that has lost records. By the
time of the registration, the controller has removed the former incarnation from every ISR with
other members. Counterpart: initialCatchUpFuture of BrokerServer and BrokerLifecycleManager,
MetadataLoader. KIP-631.
"""

from __future__ import annotations

from collections.abc import Callable

from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import MetadataDelta

__all__ = ["MetadataPublisher"]


class MetadataPublisher:
    """Publishes the whole image when it contains the registration, and then each change.

    Args:
        apply: takes an image and its changes.
        broker_epoch: returns the epoch of the registration, which is its offset in the metadata
            log; -1 before there is one.

    Attributes:
        begun: True after the first image was published.
    """

    def __init__(
        self,
        apply: Callable[[MetadataImage, MetadataDelta], None],
        broker_epoch: Callable[[], int],
    ) -> None:
        self._apply = apply
        self._broker_epoch = broker_epoch
        self.begun = False

    def publish(self, image: MetadataImage, delta: MetadataDelta) -> None:
        """Publish a change, or ignore it before the registration."""
        if self.begun:
            self._apply(image, delta)
        else:
            self.maybe_begin(image)

    def maybe_begin(self, image: MetadataImage) -> None:
        """Start publishing if `image` contains the registration.

        The record and the response of the registration may come in either order; call this
        method on both.
        """
        if not self.begun and 0 <= self._broker_epoch() < image.offset:
            self.begun = True
            self._apply(image, image.everything())
