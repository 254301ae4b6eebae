"""Each test of the gate runs in exactly one tier, and the cheap tiers stay cheap."""

import pytest

from tests.house.tree import ROOT, plant

MIXED = """
import pytest

def test_plain(): pass

@pytest.mark.slow
def test_slow(): pass

@pytest.mark.long
def test_long(): pass

@pytest.mark.nightly
@pytest.mark.long
def test_nightly(): pass
"""


def passed(project, *options):
    """Return the tests that pass, each as its folder and its name."""
    reports = project.inline_run("tests", *options).listoutcomes()[0]
    return {f"{report.nodeid.split('/')[1]} {report.head_line[5:]}" for report in reports}


def test_folder_and_marker_put_each_non_nightly_test_in_exactly_one_tier(project):
    """A test's own marker can move it to a later tier than that of its folder."""
    for folder in ("unit", "realtime", "house", "release"):
        plant(project.path, f"tests/{folder}/test_in_{folder}.py", MIXED)
    expected = {
        "check": {"house plain", "house slow"},
        "quick": {"unit plain"},
        "test": {"unit slow", "realtime plain", "realtime slow"},
        "long": {"unit long", "realtime long", "house long"} | {"release plain", "release slow", "release long"},
    }
    assert {tier: passed(project, "--tier", tier) for tier in expected} == expected
    assert passed(project) == set().union(*expected.values())
    assert passed(project, "--tier", "quick,test") == expected["quick"] | expected["test"]
    assert len(passed(project, "-m", "nightly")) == 4


def test_only_the_first_case_of_a_wide_test_stays_in_its_tier(project):
    marks = "@pytest.mark.wide\n@pytest.mark.parametrize('y', 'cd')\n@pytest.mark.parametrize('x', 'ab')"
    plant(project.path, "tests/unit/test_wide.py", f"import pytest\n{marks}\ndef test_wide(x, y): pass")
    assert passed(project, "--tier", "quick") == {"unit wide[a-c]"}
    assert passed(project, "--tier", "long") == {"unit wide[a-d]", "unit wide[b-c]", "unit wide[b-d]"}


def test_sampled_marker_keeps_every_nth_case_in_the_gate_and_marks_the_others_costly(project):
    marks = "@pytest.mark.sampled(3)\n@pytest.mark.parametrize('x', 'abcde')"
    plant(project.path, "tests/release/test_seeds.py", f"import pytest\n{marks}\ndef test_seed(x): pass")
    assert passed(project, "--tier", "long") == {"release seed[a]", "release seed[d]"}
    for marker in ("costly", "nightly"):
        assert passed(project, "-m", marker) == {"release seed[b]", "release seed[c]", "release seed[e]"}


def test_files_of_other_tiers_are_not_imported(project):
    """This keeps the collection of each tier short."""
    plant(project.path, "tests/unit/test_broken.py", "raise ImportError")
    plant(project.path, "tests/realtime/test_good.py", "def test_good(): pass")
    project.runpytest_inprocess("tests", "--tier", "test").assert_outcomes(passed=1)


def test_tier_marker_applied_through_getattr_is_an_error_since_its_tier_would_miss_the_test(project):
    """The run of the test's own tier skips the file, so another run has to complain."""
    text = "import pytest\n@getattr(pytest.mark, 'long')\ndef test_hidden(): pass"
    plant(project.path, "tests/unit/test_hidden.py", text)
    result = project.runpytest_inprocess("tests", "--tier", "quick")
    result.assert_outcomes(errors=1)
    result.stdout.fnmatch_lines(["--tier long would not find this test*"])


@pytest.mark.parametrize(
    ("test", "problem"),
    [
        ("def test_a(kafka): pass", "listens on a port"),
        ("def test_a(): subprocess.run([sys.executable, '-V'])", "starts a program"),
    ],
)
@pytest.mark.parametrize("folder", ["unit", "house", "realtime"])
def test_fast_test_tiers_cannot_start_a_cluster_or_a_subprocess(project, folder, test, problem):
    """The same test passes in a folder of real-time tests."""
    plant(project.path, f"tests/{folder}/test_starts.py", f"import subprocess, sys\n{test}")
    result = project.runpytest_inprocess("tests")
    is_refused = f"this test {problem}" in result.stdout.str()
    assert (is_refused, result.ret) == ((False, 0) if folder == "realtime" else (True, 1))


def test_unmarked_test_in_the_checkout_root_can_start_a_cluster(project):
    """The README asks for that, and its test starts a cluster without a marker of ours."""
    project.makepyfile("def test_orders(kafka): pass")
    project.runpytest_inprocess(".").assert_outcomes(passed=1)


def test_unknown_tier_is_refused(project):
    """It would select no test."""
    result = project.runpytest_inprocess(".", "--tier", "quik")
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    result.stderr.fnmatch_lines(["*no tier 'quik': choose from check, quick, test, long"])


@pytest.mark.parametrize(
    ("arguments", "count", "has_workers"),
    [([], 2, True), (["--pdb"], 2, False), (["-m", "long"], 2, False), (["tests/unit/test_mixed.py"], 3, False)],
)
def test_plain_pytest_runs_the_tiers_of_make_test_in_several_processes(
    project, monkeypatch, arguments, count, has_workers
):
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    plant(project.path, "tests/unit/test_mixed.py", MIXED)
    result = project.runpytest_subprocess(*arguments)
    result.assert_outcomes(passed=count)
    assert ("workers" in result.stdout.str()) is has_workers
