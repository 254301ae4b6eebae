"""A controller without eligible leader replicas, as in clusters that were upgraded to Kafka 4.

New clusters have them since Kafka 4.1 (KIP-966). An upgraded one needs `kafka-features.sh upgrade
--feature eligible.leader.replicas.version=1`.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, cast

from minikafka.core.metadata.image import MetadataImage

__all__ = ["without_elr"]


@contextmanager
def without_elr() -> Iterator[None]:
    """Run the block with controllers that do not use ELRs.

    The last in-sync replica then stays in the ISR, even if it has lost records.
    """
    images, real = cast("Any", MetadataImage), MetadataImage.has_elr
    images.has_elr = property(lambda _: False)
    try:
        yield
    finally:
        images.has_elr = real
