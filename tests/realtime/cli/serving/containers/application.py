"""An application with Avro: `application.py write|read SERVERS REGISTRY`.

The writer sends 100 orders for each line of its input. The reader prints the first 200.
"""

import sys

from confluent_kafka import Consumer, Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

SCHEMA = '{"type": "record", "name": "Order", "fields": [{"name": "number", "type": "int"}]}'
CONTEXT = SerializationContext("orders", MessageField.VALUE)


def write(servers, registry):
    serialize = AvroSerializer(registry, SCHEMA)
    producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True})
    for first in map(int, sys.stdin):
        for number in range(first, first + 100):
            producer.produce("orders", serialize({"number": number}, CONTEXT))
        print(producer.flush(120), flush=True)


def read(servers, registry):
    deserialize = AvroDeserializer(registry)
    settings = {"bootstrap.servers": servers, "group.id": "host", "auto.offset.reset": "earliest"}
    with Consumer(settings) as consumer:
        consumer.subscribe(["orders"])
        for _ in range(200):
            print(deserialize(consumer.poll(120).value(), CONTEXT)["number"], flush=True)


if __name__ == "__main__":
    role, servers, url = sys.argv[1:]
    {"write": write, "read": read}[role](servers, SchemaRegistryClient({"url": url}))
