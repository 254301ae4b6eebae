"""A program behaves beside a cluster as it does without one."""

import pytest

from tests.house.tree import ROOT
from tests.support import bystanders
from tests.support.debug_session import debugging
from tests.support.user_project import run_python

pytestmark = [pytest.mark.client, pytest.mark.nightly]


def output_of(program, surroundings):
    done = run_python("-P", bystanders.__file__, program, surroundings)
    return done.stdout, done.stderr


@pytest.mark.parametrize("program", bystanders.PROGRAMS)
def test_program_prints_the_same_alone_and_beside_an_idle_and_a_busy_cluster(program):
    alone = output_of(program, "alone")
    assert alone[0]
    assert (output_of(program, "idle"), output_of(program, "busy")) == (alone, alone)


@pytest.mark.parametrize("program", bystanders.PROGRAMS)
def test_program_prints_the_same_beside_a_busy_cluster_under_debugpy(program):
    with debugging("-m", bystanders.__name__, program, "busy", folder=ROOT) as session:
        assert session.output() == output_of(program, "alone")
