"""Files with aborted transactions: what is refused."""

import pytest

from minikafka.core.log.files.aborted_transactions import (
    AbortedTransaction,
    decode_aborted_transactions,
    encode_aborted_transactions,
)
from minikafka.core.log.files.unreadable_file import UnreadableFile

ABORTED = [AbortedTransaction(7, 10, 14, 11), AbortedTransaction(8, 11, 20, 21)]


def test_corrupt_transaction_index_is_rejected() -> None:
    data = encode_aborted_transactions(ABORTED)
    assert decode_aborted_transactions(data, "x") == ABORTED
    with pytest.raises(UnreadableFile, match=r"^x is damaged: it has 67 bytes"):
        decode_aborted_transactions(data[:-1], "x")
    with pytest.raises(UnreadableFile, match=r"^x has version 256, but only 0 is known"):
        decode_aborted_transactions(b"\1" + data[1:], "x")
    with pytest.raises(UnreadableFile, match=r"does not follow 20$"):
        decode_aborted_transactions(encode_aborted_transactions(ABORTED[::-1]), "x")
