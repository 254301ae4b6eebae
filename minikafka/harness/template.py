"""Templates for the keys, headers and values of input records."""

import re
from hashlib import sha256
from uuid import UUID


def record_uuid(name: str) -> UUID:
    """Return the `{uuid}` of a record, which is the same in each run, and valid as a random one."""
    return UUID(bytes=sha256(name.encode()).digest()[:16], version=4)


def fill_record_template(template: bytes, record_number: int, name: str | None = None) -> bytes:
    """Return the bytes of one record.

    Args:
        name: the record's id. Without one, as in an experiment, only `{n}` is replaced.

    >>> (fill_record_template(b"{id} {n} {n%5}", 7, "order-7"), fill_record_template(b"{id} {n} {n%5}", 7))
    (b'order-7 7 2', b'{id} 7 {n%5}')
    """
    filled = template.replace(b"{n}", b"%d" % record_number)
    if name is None:
        return filled
    filled = filled.replace(b"{id}", name.encode()).replace(b"{uuid}", str(record_uuid(name)).encode())
    return re.sub(rb"\{n%([1-9]\d{0,5})\}", lambda n: b"%d" % (record_number % int(n[1])), filled)
