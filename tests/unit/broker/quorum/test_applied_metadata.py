"""A broker publishes metadata only once the image contains its own registration."""

from msgspec.structs import replace

from minikafka.broker.quorum.applied_metadata import MetadataPublisher
from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import MetadataDelta


class Host:
    """Notes what is applied."""

    def __init__(self) -> None:
        self.broker_epoch = -1
        self.applied: list[tuple[int, MetadataDelta]] = []
        self.publisher = MetadataPublisher(
            lambda image, delta: self.applied.append((image.offset, delta)), lambda: self.broker_epoch
        )

    def offsets(self) -> list[int]:
        """Return the offsets of the images that were applied."""
        return [offset for offset, _ in self.applied]


def image(offset: int) -> MetadataImage:
    """Return an empty image up to an offset."""
    return replace(MetadataImage.empty(BrokerConfig.parse(1)), offset=offset)


CHANGE = MetadataDelta(brokers_changed=(7,))


def test_no_metadata_is_published_before_the_broker_registers() -> None:
    """Older records may name a previous incarnation of this broker as a leader."""
    host = Host()
    host.publisher.publish(image(5), CHANGE)
    host.publisher.publish(image(9), CHANGE)
    assert host.applied == []


def test_metadata_is_not_published_until_it_contains_the_brokers_own_registration_record() -> None:
    """The response can arrive first. The broker epoch is the offset of the record."""
    host = Host()
    host.broker_epoch = 9
    host.publisher.publish(image(9), CHANGE)
    assert host.applied == []
    host.publisher.publish(image(10), CHANGE)
    assert host.offsets() == [10]


def test_metadata_received_before_the_registration_response_is_published_once_that_arrives() -> None:
    host = Host()
    host.publisher.publish(image(10), CHANGE)
    host.broker_epoch = 9
    host.publisher.start_if_registered(image(10))
    assert host.offsets() == [10]


def test_first_published_delta_covers_the_whole_image() -> None:
    host = Host()
    host.broker_epoch = 3
    whole = image(4)
    host.publisher.publish(whole, CHANGE)
    host.publisher.publish(image(5), CHANGE)
    assert [delta for _, delta in host.applied] == [whole.delta_from_empty(), CHANGE]
