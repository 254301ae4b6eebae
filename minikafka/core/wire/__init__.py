"""The Kafka protocol: encodes and decodes requests and responses. No I/O, no clock.

Counterpart: org.apache.kafka.common.protocol and org.apache.kafka.common.message.
"""
