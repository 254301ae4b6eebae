"""Changes of broker configs, as the broker checks them that receives the request."""

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.broker_configs import apply_list_operation, check_broker_config_change
from minikafka.core.metadata.controller_commands import AlterConfigs, ConfigOp, ConfigResource, OpType
from minikafka.core.metadata.image_parts import BROKER_RESOURCE
from tests.unit.core.metadata.clusters import Cluster

RATE = "leader.replication.throttled.rate"


def _check(
    op: ConfigOp, name: str = "1", cluster: Cluster | None = None, *, replaces: bool = False
) -> tuple[ErrorCode, str | None]:
    image = (cluster or Cluster(1)).image
    resource = ConfigResource(BROKER_RESOURCE, name, (op,))
    try:
        check_broker_config_change(image, resource, 1, replaces_all=replaces)
    except KafkaError as error:
        return error.code, error.message
    return ErrorCode.NONE, None


@pytest.mark.parametrize(
    ("op", "name", "error", "message"),
    [
        (ConfigOp("num.io.threads", OpType.SET, "1"), "", ErrorCode.INVALID_REQUEST, "half"),
        (ConfigOp("num.io.threads", OpType.SET, "4"), "", ErrorCode.NONE, None),
        (ConfigOp(RATE, OpType.SET, "-1"), "1", ErrorCode.INVALID_REQUEST, "at least 0"),
        (ConfigOp(RATE, OpType.APPEND, "1"), "1", ErrorCode.INVALID_CONFIG, "Unknown config"),
        (
            ConfigOp("log.cleanup.policy", OpType.SET, "delete,delete"),
            "",
            ErrorCode.INVALID_REQUEST,
            "must not be duplicated",
        ),
        (ConfigOp("log.retention.ms", 9, "1"), "", ErrorCode.INVALID_REQUEST, "type 9"),
        (
            ConfigOp("listener.name.a.ssl.keystore.type", OpType.SET, "x"),
            "",
            ErrorCode.INVALID_REQUEST,
            "broker id must be specified",
        ),
        (ConfigOp("listener.name.a.ssl.keystore.type", OpType.SET, "x"), "1", ErrorCode.NONE, None),
        (ConfigOp("sasl.jaas.config", OpType.SET, "x"), "1", ErrorCode.NONE, None),
    ],
)
def test_dynamic_broker_config_change_is_validated_as_in_kafka(
    op: ConfigOp, name: str, error: ErrorCode, message: str | None
) -> None:
    found, text = _check(op, name)
    assert found is error
    assert (message or "") in (text or "")


def test_dynamic_update_can_at_most_double_the_current_thread_count() -> None:
    """A number of threads can grow in steps, each at most double the last."""
    cluster = Cluster(1)
    step = ConfigOp("num.io.threads", OpType.SET, "16")
    resource = ConfigResource(BROKER_RESOURCE, "", (step,))
    cluster.carry_out(cluster.controller.alter_configs(AlterConfigs((resource,))))
    wide = ConfigOp("num.io.threads", OpType.SET, "32")
    assert _check(wide, cluster=cluster)[0] is ErrorCode.NONE
    assert _check(wide)[0] is ErrorCode.INVALID_REQUEST


def test_list_append_skips_duplicates_and_subtract_removes_items() -> None:
    assert apply_list_operation("a,b", ConfigOp("x", OpType.APPEND, "b,c")) == "a,b,c"
    assert apply_list_operation("a,b", ConfigOp("x", OpType.SUBTRACT, "a,c")) == "b"
