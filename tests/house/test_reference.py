"""The reference pages have every public name and no other, and equal the docstrings."""

import inspect
import re

import pytest

from minikafka import AsyncCluster, Cluster, faults, sim
from minikafka.http.metrics import METRICS
from tests.house.markdown import headings
from tests.house.tree import ROOT, modules
from tools import public_api, reference
from tools.gen_docs import stale_documents


def test_generated_documents_are_current() -> None:
    """`make docs` would change nothing."""
    assert [path.name for path, _ in stale_documents(ROOT)] == []


def test_a_changed_docstring_makes_the_reference_stale(monkeypatch: pytest.MonkeyPatch) -> None:
    """The check above can fail."""
    monkeypatch.setattr(AsyncCluster.crash, "__doc__", "Do something else.")
    assert [path.name for path, _ in stale_documents(ROOT)] == ["cluster.md"]


def test_a_new_metric_makes_its_table_stale(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(METRICS, "minikafka_new", "A new metric.")
    ((path, text),) = stale_documents(ROOT)
    assert text.replace("| `minikafka_new` | A new metric. |\n", "") == path.read_text("utf-8")


def test_reference_shows_a_member_only_if_it_is_listed(monkeypatch: pytest.MonkeyPatch) -> None:
    page = reference.simulation_reference()
    monkeypatch.setattr(sim.Simulation, "new_method", sim.Simulation.calm, raising=False)
    monkeypatch.setattr(sim.Host, "__doc__", f"{inspect.getdoc(sim.Host)}\n    new_attribute: a number.")
    assert reference.simulation_reference() == page
    monkeypatch.setitem(public_api.MEMBERS, "sim.Simulation", ["new_method"])
    assert "### `s.new_method`" in reference.simulation_reference()


def test_listed_member_that_the_class_lacks_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(public_api.MEMBERS, "sim.Host", ["name", "nmae"])
    with pytest.raises(ValueError, match=r"sim\.Host has no nmae; correct its list"):
        reference.simulation_reference()


def test_new_method_of_cluster_must_be_listed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Cluster, "new_method", Cluster.crash, raising=False)
    with pytest.raises(ValueError, match="add new_method of Cluster"):
        reference.cluster_reference()


def test_every_public_name_of_the_simulator_is_described() -> None:
    """The reference describes the simulator's classes, functions, checks, faults and errors."""
    text = (ROOT / "docs" / "reference" / "simulation.md").read_text("utf-8")
    missing = [name for name in sim.__all__ if f"`{name}`" not in text]
    assert [name for name in missing if f"`sim.{name}`" not in text] == []


def test_simulation_reference_documents_each_link_disk_and_broker_fault() -> None:
    """The method is found under the object on which `apply` calls it."""
    text = (ROOT / "docs" / "reference" / "simulation.md").read_text("utf-8")
    described = {title.strip("`") for title in headings(text, 3)}
    owners = {faults.LinkFault: ["network"], faults.DiskFault: ["disk"], faults.BrokerFault: ["broker", "host"]}
    missing = [
        kind.name
        for kind in reference.FAULTS
        for base, names in owners.items()
        if issubclass(kind, base)
        and not (base is faults.BrokerFault and issubclass(kind, faults.DiskFault))
        and not any(f"{owner}.{kind.name}" in described for owner in names)
    ]
    assert missing == []


def test_reference_names_each_class_that_a_documented_member_returns() -> None:
    text = "".join(
        (ROOT / "docs" / "reference" / f"{page}.md").read_text("utf-8") for page in ("cluster", "simulation")
    )
    code = "".join(path.read_text("utf-8") for path in modules(ROOT, "minikafka"))
    ours = set(re.findall(r"^class (\w+)", code, re.MULTILINE))
    annotations = re.findall(r"(?:\) -> |```text\n\w+: )(.+)", text)
    returned = ours.intersection(re.findall(r"\w+", " ".join(annotations)))
    assert "Group" in returned
    assert sorted(name for name in returned if f"`{name}`" not in text) == []
