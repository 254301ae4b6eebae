"""The Kafka protocol: encodes and decodes requests and responses. No I/O, no clock.

Counterpart: org.apache.kafka.common.protocol and org.apache.kafka.common.message.

Where to find the code
----------------------

Start with `codec.py`, which turns a frame into a request, and `versions.py`.

    what is served       versions.py, releases.py, earlier.py, message_classes.py
    any message          codec.py, schemas.py, struct_reader.py, struct_writer.py, primitives.py
    building messages    shapes.py, message_fields.py, request_types.py, broker_messages.py
    Produce and Fetch    produce.py, produce_codec.py, fetch.py, fetch_codec.py,
                         fetch_response_codec.py, endpoints.py, similar_produce.py
    internal records     field_codecs.py, record_reader.py
"""
