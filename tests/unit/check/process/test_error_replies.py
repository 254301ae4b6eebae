"""The relay replaces one write with a request that the server rejects, and changes nothing else."""

import pytest

from minikafka.check.process.error_replies import detect_protocol

POSTGRES = detect_protocol(b"\0\0\0\x12\0\3\0\0user\0app\0\0")
REDIS = detect_protocol(b"*1\r\n$4\r\nPING\r\n")


def message(kind, body=b""):
    """Return a message of PostgreSQL."""
    return kind + (len(body) + 4).to_bytes(4) + body


def command(*words):
    """Return a command of Redis."""
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)


PREPARED_COMMIT = message(b"B", b"\0S_1\0" + bytes(6)) + message(b"E", bytes(5))
BIND = message(b"B", b"\0S_2\0\0\0\0\1\0\0\0\7order-1\0\0")
INSERT = message(b"Q", b"INSERT INTO payments VALUES (1)\0")


@pytest.mark.parametrize(
    "greeting", [b"\x16\3\1\2\0\1", b"\0\0\0\x08\x04\xd2\x16\x2f", b"PRI * HTTP/2.0\r\n"]
)
def test_tls_and_http_2_are_not_recognized_for_error_injection(greeting):
    assert detect_protocol(greeting) is None


@pytest.mark.parametrize(
    "data", [message(b"Q", b"BEGIN\0"), PREPARED_COMMIT, INSERT[:-1], INSERT[3:]]
)
def test_no_error_is_injected_into_postgres_transaction_control_or_partial_messages(data):
    assert POSTGRES.rewrite_request_to_fail(data) is None


def test_postgres_error_is_injected_by_replacing_the_statement_and_keeping_bind_and_commit():
    assert POSTGRES.rewrite_request_to_fail(INSERT) == message(
        b"Q", b"EXECUTE minikafka_fault\0"
    )
    spoiled = POSTGRES.rewrite_request_to_fail(BIND + message(b"E", bytes(5)) + PREPARED_COMMIT)
    assert spoiled == BIND + message(b"E", b"minikafka_fault" + bytes(5)) + PREPARED_COMMIT


def test_injected_postgres_error_looks_like_a_deadlock_and_real_errors_pass_unchanged():
    real = message(b"E", b"SERROR\0C23505\0Mduplicate key\0\0")
    provoked = message(b"E", b'SERROR\0C34000\0Mportal "minikafka_fault" does not exist\0\0')
    deadlock = message(b"E", b"SERROR\0VERROR\0C40P01\0Mdeadlock detected\0\0")
    assert POSTGRES.make_error_response_realistic(real + provoked) == real + deadlock


def test_redis_error_is_injected_by_replacing_the_set_command_and_keeping_multi_and_exec():
    write = command(b"SET", b"order-1", b"a\r\n*1")
    transaction = command(b"MULTI") + write + command(b"EXEC")
    assert REDIS.rewrite_request_to_fail(transaction) == transaction.replace(
        write, command(b"minikafka_fault")
    )
    assert REDIS.rewrite_request_to_fail(write[:-1]) is None
    assert REDIS.make_error_response_realistic(
        b"+OK\r\n-ERR unknown command 'minikafka_fault'\r\n"
    ).startswith(b"+OK\r\n-OOM")
