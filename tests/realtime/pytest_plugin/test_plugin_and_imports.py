"""The plugin and the brokers' imports change nothing that belongs to other tests and tools."""

import pytest

from tests.support.user_project import run_program, run_pytest

pytestmark = [pytest.mark.client, pytest.mark.slow]


@pytest.mark.long
def test_only_tests_in_a_run_with_a_shared_cluster_get_our_fixture(tmp_path):
    tests = """
        def ours(request):
            return [name for name in request.fixturenames if "kafka" in name]

        def test_unrelated(request):
            assert ours(request) == []

        def test_own_cluster(request, kafka):
            assert ours(request) == ["kafka"]

        def test_asks_by_name(request):
            request.getfixturevalue("kafka_session").create_topic("orders")

        def test_shared_cluster_was_reset(request):
            assert "_kafka_session_state" in ours(request)
            assert "orders" not in request.getfixturevalue("kafka_session").overview().topics
    """
    assert "4 passed" in run_pytest(tmp_path, {"test_shop.py": tests}).stdout


@pytest.mark.long
def test_forgotten_modules_are_not_loaded_again_and_the_finders_keep_their_order():
    code = """
        import sys
        from unittest import mock
        from confluent_kafka import Producer
        import minikafka

        finders = [*sys.meta_path]
        classes = []
        for _ in range(2):
            with mock.patch.dict(sys.modules), minikafka.Cluster(topics=["orders"], security="ssl") as cluster:
                with mock.patch.dict(sys.modules):
                    cluster.crash(3)
                producer = Producer({**cluster.client_settings("confluent-kafka"), "log_level": 0})
                producer.produce("orders", b"one coffee")
                assert producer.flush(120) == 0
                del producer
                from kio.schema.errors import ErrorCode
                from minikafka.broker.event_text import merge_events
                from minikafka.cluster.views.event_log import EventLog
                classes.append((ErrorCode, EventLog, merge_events, type(cluster.events)))
            assert "kio" not in sys.modules
        assert classes[0] == classes[1]
        assert [finder for finder in sys.meta_path if finder in finders or "minikafka" in repr(finder)] == finders
        assert sys.meta_path[0] is finders[0]
    """
    run_program(code)


def test_stored_classes_can_be_decoded_after_their_modules_were_forgotten():
    """msgspec resolves the annotations of a class at its first use, with the module that `sys.modules` has then."""
    code = """
        import sys
        from unittest import mock
        import msgspec
        import minikafka

        with mock.patch.dict(sys.modules), minikafka.Cluster():
            from minikafka.core.log.stored_watermarks import StoredWatermark
            used = {name for name in sys.modules if name.startswith(("minikafka.core", "minikafka.broker"))}
        assert StoredWatermark.__module__ not in sys.modules
        with minikafka.Cluster():
            assert used <= sys.modules.keys()
            msgspec.json.Decoder(StoredWatermark)
    """
    run_program(code)


_FREEZE = """
    import sys
    import freezegun
    import minikafka

    def ours():
        return {name for name in sys.modules if name.startswith("minikafka")}

    def test_freezing():
        before = ours()
        with freezegun.freeze_time("2020-01-01"):
            assert ours() == before
        with minikafka.Cluster(topics=["orders"]) as cluster:
            cluster.produce("orders", b"tea")
        before = ours()
        with freezegun.freeze_time("2020-01-01"):
            assert ours() == before
"""


def test_freezegun_resolves_no_lazy_import():
    run_program(f"{_FREEZE}\n    test_freezing()")


def test_freezegun_resolves_no_lazy_import_of_the_plugin(tmp_path):
    """pytest loads the plugin's modules with its own finder."""
    assert "1 passed" in run_pytest(tmp_path, {"test_shop.py": _FREEZE}).stdout
