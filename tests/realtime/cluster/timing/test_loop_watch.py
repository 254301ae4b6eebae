"""Looking for the call that blocks a loop must not harm the process."""

import subprocess
import sys

PROGRAM = """
import asyncio, gc, sys, threading, time
from minikafka.cluster.timing.loop_watch import LoopWatch
from minikafka.broker.own_tasks import has_no_application

def descend(depth):
    return descend(depth - 1) if depth else time.sleep(0)

def look(watch):
    for _ in range(100):
        watch._find_blocking_source_line()
        time.sleep(0.001)

async def main():
    watch = LoopWatch(asyncio.get_running_loop())
    threads = [threading.Thread(target=look, args=[watch]) for _ in range(3)]
    for thread in threads:
        thread.start()
    while any(thread.is_alive() for thread in threads):
        descend(300)
        time.sleep(0)
    watch.close()

# The watch walks through the frames of libraries.
descend.__code__ = descend.__code__.replace(co_filename="site-packages/library.py")
# Like a finalizer that closes a socket, this lets the loop's thread run during a collection.
gc.callbacks.append(lambda *_: time.sleep(0))
gc.set_threshold(1)
has_no_application.set(True)  # as in `minikafka up`, collections run in any thread
asyncio.run(main())
assert gc.isenabled()
"""


def test_process_survives_collections_while_the_stack_of_a_busy_loop_is_read():
    done = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, "")
