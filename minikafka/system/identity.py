"""Which system this is."""

import asyncio
import sys

from minikafka.unpatched.files import os

IS_WINDOWS = os.name == "nt"
IS_LINUX = sys.platform == "linux"

if sys.platform == "win32":
    SystemLoop = asyncio.ProactorEventLoop  # `select` takes only 512 sockets there
else:
    SystemLoop = asyncio.SelectorEventLoop
