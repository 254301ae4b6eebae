"""`minikafka trace`, its routes, and `Cluster.trace`."""

import json
from urllib.request import Request, urlopen

import httpx
import pytest

from minikafka import Cluster, HttpServer
from minikafka.cli import main

SCHEMA = {"type": "record", "name": "Order", "fields": [{"name": "number", "type": "int"}]}


@pytest.fixture
def kafka():
    with Cluster(1, topics=["orders"], schema_registry=True) as cluster:
        yield cluster


@pytest.fixture
def url(kafka):
    with HttpServer(kafka) as server:
        yield server.url


def test_all_interfaces_give_the_same_text(kafka, url, capsys):
    kafka.produce("orders", [b"tea", b"\xfftea"], key="order-17")
    text = kafka.trace("order-17")
    assert (main(["trace", "order-17", "--http", url]), capsys.readouterr().out) == (0, f"{text}\n")
    assert httpx.get(f"{url}/v1/trace?text=order-17").json() == {"text": text, "matches": 2}
    assert main(["trace", "\udcff", "--topic", "orders", "--http", url]) == 0
    assert capsys.readouterr().out.startswith(r"orders-0 offset 1, key order-17, value \xfftea")
    assert main(["trace", "cake", "--http", url]) == 1
    assert capsys.readouterr().out == "No record contains cake. Searched the keys and values of 2 records of 1 topic.\n"


def test_value_with_a_schema_is_found_by_its_json(kafka):
    body = json.dumps({"schema": json.dumps(SCHEMA)}).encode()
    headers = {"Content-Type": "application/json"}
    urlopen(Request(f"{kafka.schema_registry_url}/subjects/orders-value/versions", body, headers)).close()
    kafka.stop_schema_registry()
    kafka.produce("orders", [b"\0\0\0\0\1\x22", b"\0\0\0\0\1\x24", b"\0\0\0\0\1"])
    heading, *_, gap = kafka.trace('"number": 17').splitlines()
    assert heading == 'orders-0 offset 0, value {"number":17}'
    assert gap.startswith("Not searched: the JSON of 1 key or value with a schema: cannot decode")


def test_history_of_one_offset_names_its_duplicates(kafka, url):
    kafka.produce("orders", ["tea"] * 30 + ["tea for two"])

    def history(offset):
        return httpx.get(f"{url}/v1/topics/orders/partitions/0/history?offset={offset}")

    assert "a duplicate of orders-0 offset 0" in history(1).json()["text"]
    assert "one of 30 records with this key and value" in history(29).json()["text"]
    assert "duplicate" not in history(30).json()["text"]
    assert "has no record at offset 31" in history(31).json()["error"]["message"]


@pytest.mark.parametrize(
    ("query", "status"), [("", 400), ("text=", 400), ("text=f&hex=true", 400), ("text=tea&topic=order", 404)]
)
def test_bad_query_is_refused(url, query, status):
    assert httpx.get(f"{url}/v1/trace?{query}").status_code == status


def test_route_needs_the_token(kafka):
    with HttpServer(kafka, token="secret") as server:
        assert httpx.get(f"{server.url}/v1/trace?text=tea").status_code == 401


def test_restore_takes_back_the_history(kafka):
    kafka.produce("orders", "tea")
    snapshot = kafka.snapshot()
    before = kafka.trace("tea")
    kafka.produce("orders", "tea")
    kafka.restore(snapshot)
    assert kafka.trace("tea") == before
