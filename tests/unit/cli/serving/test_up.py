"""`minikafka up` loads the schemas of the first requests after its start."""

import asyncio
import warnings
from itertools import pairwise

import pytest

from minikafka import AsyncCluster
from minikafka.cli.serving import up
from minikafka.cli.settings.up_options import UpOptions
from minikafka.core.wire.versions import SERVED, ApiKey


async def test_preloading_request_schemas_at_startup_lets_other_tasks_run_between_schemas(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Each costs some milliseconds, and requests may come in between."""
    steps: list[object] = []
    monkeypatch.setattr(up, "preload_message_schemas", steps.extend)
    loading = asyncio.ensure_future(up._preload_request_handlers(None))
    while not loading.done():
        await asyncio.sleep(0)
        steps.append("turn")
    loaded = [step for step in steps if step != "turn"]
    assert loaded == [(key, each) for key, of in up._PRELOADED_VERSIONS.items() for each in of]
    assert all("turn" in pair for pair in pairwise(steps))


def test_request_schemas_are_preloaded_only_for_supported_api_versions() -> None:
    """A version that is not served has no schema here; Produce and Fetch have codecs."""
    for key, versions in up._PRELOADED_VERSIONS.items():
        assert key not in (ApiKey.PRODUCE, ApiKey.FETCH)
        served = SERVED[key]
        assert all(served.min <= version <= served.max for version in versions)


@pytest.mark.parametrize(
    "key",
    [
        ApiKey.FIND_COORDINATOR,
        ApiKey.JOIN_GROUP,
        ApiKey.SYNC_GROUP,
        ApiKey.HEARTBEAT,
        ApiKey.OFFSET_FETCH,
        ApiKey.OFFSET_COMMIT,
    ],
)
def test_up_preloads_the_request_schemas_of_the_consumer_group_apis(key: ApiKey) -> None:
    """These are the requests of a consumer until it commits its first record."""
    assert up._PRELOADED_VERSIONS.get(key)


@pytest.mark.parametrize(
    ("config", "complaint"),
    [
        ("num.partitions=3", ""),
        ("log.index.size.max.bytes=9000", "minikafka up: these settings have no effect: log.index.size.max.bytes\n"),
    ],
)
def test_up_warns_about_an_option_that_has_no_effect(
    config: str, complaint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    """As one in a file, and as `minikafka broker` does."""
    with warnings.catch_warnings():
        _, configs = up._load_settings(UpOptions(config=(config,)), has_client=False)
    assert configs == dict([config.split("=")])
    assert capsys.readouterr().err == complaint


def test_http_api_accepts_host_names_given_in_the_command_options() -> None:
    """The name of a container or a proxy, besides the advertised one."""
    options = UpOptions(advertised_host="kafka.test", http_allowed_hosts=("kafka", "proxy"))
    server = up._build_http_server(AsyncCluster(1), options)
    assert server is not None
    assert server._hosts == ("kafka.test", "kafka", "proxy")
