"""Each statement of a known protocol can fail alone, however the network divides the data."""

import pytest

from minikafka.check.process.protocols.detection import detect_protocol

STARTUP = b"\0\0\0\x12\0\3\0\0user\0app\0\0"
TLS_REQUEST = b"\0\0\0\x08\x04\xd2\x16\x2f"


def message(kind, body=b""):
    """Return a message of PostgreSQL."""
    return kind + (len(body) + 4).to_bytes(4) + body


def command(*words):
    """Return a command of Redis."""
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)


def parse(stream, piece_size=1):
    """Return the protocol of a stream, and its statements that can fail."""
    protocol = detect_protocol(stream)
    buffer = bytearray()
    messages = []
    for start in range(0, len(stream), piece_size):
        buffer += stream[start : start + piece_size]
        while buffer and (taken := protocol.take_message(buffer)):
            messages.append(taken)
    assert b"".join(each.data for each in messages) == stream
    return protocol, [s for each in messages for s in each.statements if s.fail]


def respond_byte_by_byte(protocol, stream):
    """Return what the program gets."""
    buffer = bytearray()
    passed = b""
    for byte in stream:
        buffer.append(byte)
        passed += protocol.take_responses(buffer)
    return passed


PREPARE = message(b"P", b"s1\0INSERT INTO paid17 VALUES ($1)\0\0\0")
EXECUTE = message(b"B", b"\0s1\0\0\0\0\1\0\0\0\7order-1\0\0") + message(b"E", bytes(5))
COPY = message(b"Q", b"COPY paid FROM STDIN\0") + message(b"d", b"ord") + message(b"d", b"er-1\n")
POST = b"POST / HTTP/1.1\r\n"
STREAMS = {
    "pipeline": (STARTUP + PREPARE + 2 * EXECUTE + message(b"S"), [("INSERT paid", True)] * 2),
    "copy": (STARTUP + COPY + message(b"c"), [("COPY paid", True)]),
    "queries": (
        STARTUP + message(b"Q", b"BEGIN; UPDATE a SET b = 'order-1'; /* ; */ SELECT 'order-1 set' FROM a\0"),
        [("UPDATE a", True), ("SELECT a", False)],
    ),
    "redis": (
        command(b"MULTI") + command(b"hset", b"a\r\n*1", b"order-1") + command(b"HGET", b"order-1"),
        [("HSET", True), ("HGET", False)],
    ),
    "length": (
        POST + b"Content-Length: 7\r\n\r\norder-1GET /order-1 HTTP/1.1\r\n\r\n",
        [("POST", True), ("GET", False)],
    ),
    "chunks": (POST + b"Transfer-Encoding: chunked\r\n\r\n3\r\nord\r\n4\r\ner-1\r\n0\r\n\r\n", [("POST", True)]),
    "expect": (POST + b"Expect: 100-continue\r\nContent-Length: 7\r\n\r\norder-1", [("POST", True)]),
}


@pytest.mark.wide
@pytest.mark.parametrize("piece_size", [1, 7, 1000])
@pytest.mark.parametrize("name", STREAMS)
def test_statements_do_not_depend_on_the_size_of_tcp_segments(name, piece_size):
    stream, expected = STREAMS[name]
    _, statements = parse(stream, piece_size)
    assert [(each.kind, each.is_write) for each in statements] == expected
    assert all(b"order-1" in each.text for each in statements)


@pytest.mark.parametrize("greeting", [b"\x16\3\1\2\0\1", b"PRI * HTTP/2.0\r\n"])
def test_tls_and_http_2_pass_without_a_statement_that_can_fail(greeting):
    assert not parse(greeting)[1]


def test_postgres_connection_leaves_the_protocol_if_the_server_accepts_tls():
    protocol, _ = parse(TLS_REQUEST)
    assert respond_byte_by_byte(protocol, b"S") == b"S"
    with pytest.raises(ValueError, match="encrypted"):
        protocol.take_message(bytearray(b"\x16\3\1"))


def test_failing_a_statement_keeps_the_savepoint_in_the_same_query():
    query = b"SAVEPOINT s; %s; RELEASE s\0"
    insert = rb"INSERT INTO a VALUES (';', $x$;$x$, E'\';')"
    _, (statement,) = parse(STARTUP + message(b"Q", query % insert))
    assert statement.fail() == message(b"Q", query % b"EXECUTE minikafka_fault")


def failing_kinds(*queries):
    """Return the kinds of the PostgreSQL statements that can fail."""
    _, statements = parse(STARTUP + b"".join(message(b"Q", query + b"\0") for query in queries))
    return [each.kind for each in statements]


@pytest.mark.parametrize("commit", [b"COMMIT", b"end transaction"])
@pytest.mark.parametrize(
    ("statement", "kind"),
    [
        (b"DELETE FROM a", "COMMIT"),
        (b"SELECT 1; UPDATE a SET b = 1", "COMMIT"),
        (b"SELECT pay('order-1')", "COMMIT after SELECT pay"),
        (b"select * from pay7(1); select 1", "COMMIT after SELECT and SELECT pay"),
        (b"SELECT * FROM view_that_writes", "COMMIT after SELECT view_that_writes"),
        (b"VALUES (pay(1))", "COMMIT after VALUES pay"),
        (b"NOTIFY paid, 'order-1'", "COMMIT after NOTIFY"),
        (b"TRUNCATE a", "COMMIT after TRUNCATE"),
    ],
)
def test_commit_can_fail_after_any_statement_that_may_write(statement, kind, commit):
    assert failing_kinds(b"BEGIN", statement, commit)[-1] == kind


def test_commit_is_spared_if_its_transaction_has_only_control_statements():
    empty = (b"BEGIN", b"SET LOCAL a = 1", b"SAVEPOINT s", b"RELEASE s", b"COMMIT")
    assert failing_kinds(b"DELETE FROM a", *empty, *empty) == ["DELETE a"]


def test_both_phases_of_a_prepared_transaction_can_fail():
    assert failing_kinds(b"PREPARE TRANSACTION 'a'", b"COMMIT PREPARED 'a'") == ["COMMIT"] * 2


@pytest.mark.parametrize(
    ("words", "is_write"),
    [
        ("sinter a b", False),
        ("GEOSEARCH a", False),
        ("XINFO stream a", False),
        ("SINTERSTORE a b", True),
        ("GETDEL a", True),
        ("XGROUP CREATE a", True),
        ("UNKNOWNCOUNT a", True),
    ],
)
def test_redis_command_is_a_write_unless_redis_flags_it_as_read_only(words, is_write):
    _, (statement,) = parse(command(*words.encode().split()))
    assert statement.is_write == is_write


def test_provoked_postgres_error_becomes_a_deadlock_and_real_errors_pass_unchanged():
    real = message(b"E", b"SERROR\0C23505\0Mduplicate key\0\0")
    provoked = message(b"E", b'SERROR\0C34000\0Mportal "minikafka_fault" does not exist\0\0')
    deadlock = message(b"E", b"SERROR\0VERROR\0C40P01\0Mdeadlock detected\0\0")
    assert respond_byte_by_byte(parse(STARTUP)[0], real + provoked) == real + deadlock


@pytest.mark.parametrize(("name", "error"), [(b"SET", b"OOM"), (b"GET", b"BUSY"), (b"DEL", b"BUSY")])
def test_only_a_redis_command_that_needs_memory_gets_an_oom_error(name, error):
    protocol, (statement,) = parse(command(name, b"order-1"))
    assert statement.fail() == command(b"minikafka_fault")
    responses = b"+OK\r\n-ERR unknown command 'minikafka_fault'\r\n"
    assert respond_byte_by_byte(protocol, responses).startswith(b"+OK\r\n-" + error)
