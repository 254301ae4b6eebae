"""A socket that kafka-python drops does not fail another test, and any other socket does."""

import gc
import socket

import pytest
from kafka.net.inet import KafkaNetSocket


def test_only_the_sockets_of_kafka_python_close_silently(recwarn):
    KafkaNetSocket().socket(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP)
    gc.collect()
    assert not recwarn
    with pytest.warns(ResourceWarning, match="unclosed"):
        socket.socket()
