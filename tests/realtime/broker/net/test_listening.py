"""A listener that cannot get a socket names the cause."""

import subprocess
import sys

import pytest

pytest.importorskip("resource")

WITHOUT_DESCRIPTORS = """
import asyncio, os, resource
from minikafka.broker.net.listening import create_server

async def main():
    (await create_server(asyncio.Protocol, "127.0.0.1", 0)).close()  # imports all that it needs
    os.close(lowest_free := os.dup(1))
    resource.setrlimit(resource.RLIMIT_NOFILE, (lowest_free, lowest_free))
    try:
        await create_server(asyncio.Protocol, "127.0.0.1", 0)
    except OSError as error:
        print(error.strerror)

asyncio.run(main())
"""


def test_listener_without_a_free_descriptor_raises_that_error():
    done = subprocess.run([sys.executable, "-c", WITHOUT_DESCRIPTORS], capture_output=True, text=True, check=True)
    assert done.stdout == "Too many open files\n"
