"""The objects that users get keep the members that they had in each release."""

from pkgutil import resolve_name

import pytest

from minikafka import ErrorCode, sim
from minikafka.renamed_members import RENAMED, RENAMED_PARAMETERS
from tests.house.tree import ROOT
from tests.release.documented import names_in_manual, promised_members
from tests.release.members import current_members, members, members_at
from tests.release.releases import recordings
from tests.release.surface import parameters, python_surface, read_surface, removals

REMOVED = {
    "0.1.0": ["Simulation.hosting has network: gone"],
    "0.2.0": ["Simulation.hosting has network: gone", "Simulation.hosting has reads_all_records: gone"],
}
"""Parts of the simulator's machinery that 0.3.0 removed without a successor."""


@pytest.mark.parametrize("version", recordings("surface.txt"))
def test_returned_objects_have_all_members_of_earlier_releases(version):
    released = read_surface(recordings("members.txt")[version].read_text("utf-8"))
    present = {line: members_at(line.removesuffix(" has")) for line in released}
    assert removals(released, present) == REMOVED.get(version, [])


def test_release_records_a_new_member_only_if_the_manual_documents_it():
    found = {"AsyncCluster has": ("crashed", "new_hook", "wait_for_port"), "AsyncCluster.new_hook has": ("port",)}
    assert promised_members(found, "0.10.0", ROOT) == {"AsyncCluster has": ("crashed", "wait_for_port")}
    assert promised_members(found, "0.9.0", ROOT) == found


def test_each_new_name_of_the_surface_is_documented():
    """A release records the whole surface, so document such a name or make it private."""
    *_, latest = recordings("surface.txt").values()
    released = read_surface(latest.read_text("utf-8"))
    known = names_in_manual(ROOT) | ErrorCode.__members__.keys()  # Kafka documents its codes
    listed = [(line, name) for line, names in python_surface() if line.endswith(" has") for name in names]
    assert [(line, name) for line, name in listed if name not in known and name not in released.get(line, ())] == []


def test_listing_follows_methods_fields_and_attributes():
    listing = current_members()
    assert "release_held_requests" in listing["AsyncCluster.fail_next has"]
    assert "member_id" in listing["AsyncCluster.group.members has"]
    assert "add_check" in listing["Simulation.invariants has"]


@pytest.mark.parametrize("path", RENAMED)
def test_each_old_name_leads_to_a_present_member(path):
    cls = resolve_name(f"minikafka.{path}")
    for released, present in RENAMED[path].items():
        assert {released, present} <= members(cls).keys()
        for parameter in RENAMED_PARAMETERS.get(present, {}).values():
            assert parameter in [each.strip("*=") for each in parameters(getattr(cls, present))]


def test_old_names_work_for_attributes_and_keyword_arguments():

    async def scenario(s):
        assert s.invariants.ghost is s.invariants.model
        before = s.now
        s.loop.spend(ns=2_000_000)
        return s.now - before

    assert sim.run(scenario, seed=1).value == pytest.approx(0.002)
