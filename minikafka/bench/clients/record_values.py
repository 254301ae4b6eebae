"""The values of a producer's records."""

import random
from binascii import hexlify
from collections.abc import Callable
from functools import partial

from minikafka.bench.experiment import ProducerPlan
from minikafka.harness.template import fill_record_template


def value_source(plan: ProducerPlan, producer: int, first_index: int) -> Callable[[int], bytes]:
    """Return a function that makes the value of the next record, given its index in the schedule.

    Without a `value`, each record gets random hexadecimal digits of its own, because a batch of
    equal values would compress to almost nothing. They come from a generator that nothing else uses.

    Args:
        producer: the position of the producer in the file.
        first_index: the first record of this process, so that a restart does not repeat earlier values.
    """
    if plan.value is not None:
        return partial(fill_record_template, plan.value.encode())
    size = plan.record_bytes
    draw = partial(random.Random(f"{producer}-{first_index}").randbytes, (size + 1) // 2)  # noqa: S311
    return lambda _: hexlify(draw())[:size]
