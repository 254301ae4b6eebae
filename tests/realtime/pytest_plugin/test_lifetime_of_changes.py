"""What a fixture sets up in the shared cluster lasts as long as the fixture, and what a test changes as long as the test."""

import pytest

from tests.support.user_project import run_pytest

pytestmark = [pytest.mark.client, pytest.mark.long]


def assert_passes(folder, tests, count):
    assert f"{count} passed in" in run_pytest(folder, {"test_shop.py": tests}, "-Werror").stdout


def test_faults_of_a_fixture_act_in_each_of_its_tests_and_in_no_other(tmp_path):
    tests = """
        import socket, ssl
        import pytest
        from confluent_kafka import Producer

        @pytest.fixture(scope="session")
        def kafka_session_options():
            config = {"listeners": "PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0"}
            return {"config": config, "topics": {"orders": {"replication_factor": 3}}}

        def shake_hands(kafka):
            host, _, port = kafka.addresses("SSL").split(",")[0].rpartition(":")
            context = ssl.create_default_context(cafile=kafka.ca_file)
            with socket.create_connection((host, int(port))) as plain:
                context.wrap_socket(plain, server_hostname=host).close()

        def write(kafka):
            errors = []
            producer = Producer({"bootstrap.servers": kafka.bootstrap_server, "log_level": 0})
            producer.produce("orders", b"tea", on_delivery=lambda error, _: errors.append(error and error.name()))
            producer.flush(60)
            return errors

        class TestOutage:
            @pytest.fixture(scope="class", params=["isolate", "pause"])
            @classmethod
            def outage(cls, request, kafka_session):
                kafka = kafka_session
                kafka.move_leader("orders", 0, to=1)
                kafka.rotate_certificate(1, expired=True)
                getattr(kafka, request.param)(3)
                kafka.wait_until(lambda: kafka.isr("orders", 0) == {1, 2}, timeout=60)
                kafka.fail_next("Produce", "INVALID_RECORD")

            @pytest.mark.parametrize("turn", [1, 2])
            def test_during(self, kafka_session, outage, turn):
                assert kafka_session.isr("orders", 0) == {1, 2}
                assert write(kafka_session) == ["INVALID_RECORD"]
                with pytest.raises(ssl.SSLCertVerificationError):
                    shake_hands(kafka_session)
                kafka_session.network.heal()
                kafka_session.rotate_certificate(1)

        def test_after(kafka_session):
            assert kafka_session.isr("orders", 0) == {1, 2, 3}
            assert write(kafka_session) == [None]
            shake_hands(kafka_session)
    """
    assert_passes(tmp_path, tests, 5)


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_commits_of_a_consumer_that_is_left_open_end_with_its_test(tmp_path, protocol):
    tests = f"""
        import pytest
        from confluent_kafka import Consumer

        @pytest.fixture(scope="module")
        def left_open(kafka_session):
            kafka_session.create_topic("orders")
            kafka_session.produce("orders", "tea")
            yield (consumers := [])
            for consumer in consumers:
                consumer.close()

        @pytest.mark.parametrize("reads", [True, False, True, True, False])
        def test_order(kafka_session, left_open, reads):
            assert not any(group.committed for group in kafka_session.groups())
            if reads:
                group = {{"group.id": "billing", "group.protocol": "{protocol}", "enable.auto.commit": False}}
                own = {{"auto.offset.reset": "earliest", "log_level": 0}}
                left_open.append(consumer := Consumer({{"bootstrap.servers": kafka_session.bootstrap_servers, **group, **own}}))
                consumer.subscribe(["orders"])
                consumer.commit(consumer.poll(60), asynchronous=False)
                assert kafka_session.group("billing").committed
    """
    assert_passes(tmp_path, tests, 5)


def test_fixture_that_is_requested_by_name_keeps_its_changes_but_not_those_of_the_test(tmp_path):
    tests = """
        import pytest

        @pytest.fixture(scope="session")
        def kafka_session_options():
            return {"topics": ["orders"]}

        @pytest.fixture(scope="session")
        def prices(kafka_session):
            kafka_session.produce("orders", "session")

        @pytest.fixture(scope="class")
        def outage(request, kafka_session):
            kafka_session.produce("orders", "class")
            request.getfixturevalue("prices")
            kafka_session.stop(3)

        def values(kafka):
            return [record.value for record in kafka.records("orders")]

        class TestOutage:
            def test_first(self, request, kafka_session):
                kafka_session.produce("orders", "test")
                request.getfixturevalue("outage")

            def test_second(self, kafka_session, outage):
                assert values(kafka_session) == [b"class", b"session"]
                kafka_session.restart(3)

        def test_after(kafka_session):
            assert values(kafka_session) == [b"session"]
            kafka_session.stop(3)
    """
    assert_passes(tmp_path, tests, 3)


@pytest.mark.parametrize("is_early", [False, True])
def test_fixture_that_writes_after_a_crash_fails_until_it_is_requested_first(tmp_path, is_early):
    tests = f"""
        import pytest

        @pytest.fixture(scope="module")
        def orders(kafka_session):
            kafka_session.create_topic("orders", replication_factor=1)

        def test_order(request, kafka_session):
            if {is_early}:
                request.getfixturevalue("orders")
            kafka_session.stop(3)
            request.getfixturevalue("orders")
    """
    output = run_pytest(tmp_path, {"test_shop.py": tests}, EXIT_CODE=str(int(not is_early))).stdout
    assert ("1 passed" if is_early else "Request the fixture before the test's first fault") in output
