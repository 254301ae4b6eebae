"""A failed assert in a worker shows its values, in the modules that pytest would rewrite."""

import sys
from importlib.util import module_from_spec, spec_from_file_location

import pytest
from _pytest.assertion import rewrite, util

from minikafka.sim.assert_values import show_assert_values
from minikafka.sim.runner.assert_rewriting import apply_rules_to_spec, rules_of_running_pytest

RULES = {"file_patterns": ["test_*.py"], "modules": ["helpers"]}


def import_as_a_worker(folder, source, name="test_shop"):
    file = folder / f"{name.rpartition('.')[2]}.py"
    file.write_text(source)
    spec = spec_from_file_location(name, file)
    apply_rules_to_spec(RULES, spec)
    module = module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


@pytest.fixture
def failure(tmp_path, monkeypatch):
    """Return a function that imports a module as a worker does, and returns the text of its failed comparison."""
    monkeypatch.setattr(util, "_reprcompare", None)
    monkeypatch.setattr(util, "_config", None, raising=False)

    def compare(left, right, name="test_shop"):
        module = import_as_a_worker(tmp_path, "def compare(left, right):\n    assert left == right\n", name)
        with pytest.raises(AssertionError) as caught:
            module.compare(left, right)
        assert caught.value.args == ()
        show_assert_values(caught.value)
        return str(caught.value)

    return compare


@pytest.mark.parametrize("name", ["test_shop", "conftest", "helpers", "helpers.orders"])
def test_selected_module_shows_the_values(failure, name):
    assert failure(1, 2, name) == "assert 1 == 2"


@pytest.mark.parametrize("name", ["shop", "helpers_of_shop"])
def test_other_module_stays_as_it_is(failure, name):
    assert failure(1, 2, name) == ""


@pytest.mark.parametrize("kind", [list, tuple, set, dict.fromkeys, "\n".join], ids=lambda kind: kind.__name__)
def test_long_values_show_the_item_that_differs(failure, kind):
    orders = [f"order-{number} 5%" for number in range(100, 200)]
    text = failure(kind(orders), kind(orders[:50] + orders[51:]))
    (removed,) = (line for line in text.splitlines() if line.startswith("  -"))
    assert "order-150 5%" in removed


def test_program_that_catches_the_error_sees_only_its_own_message(failure, tmp_path):
    module = import_as_a_worker(tmp_path, "def check(price):\n    assert price > 0, f'{price}% is too low'\n")
    with pytest.raises(AssertionError, match=r"^0% is too low\Z") as caught:
        module.check(0)
    show_assert_values(ExceptionGroup("tasks", [caught.value]))
    assert str(caught.value) == "0% is too low\nassert 0 > 0"


@pytest.mark.parametrize(
    "source",
    [
        "n = 0\nassert 0 < n <= 100 / n or n == WANTED",
        "queue = [0]\nassert (first := queue.pop()) == WANTED",
        "import enum\nclass State(enum.Enum):\n    NEW = 0\n    assert NEW == WANTED\n    assert NEW < 1",
    ],
    ids=["chain", "assignment", "enum"],
)
def test_assert_whose_meaning_pytest_would_change_stays_plain(failure, tmp_path, source):
    import_as_a_worker(tmp_path, source.replace("WANTED", "0"))
    with pytest.raises(AssertionError) as caught:
        import_as_a_worker(tmp_path, source.replace("WANTED", "1"))
    show_assert_values(caught.value)
    assert str(caught.value) == ""


def test_method_and_whole_chain_show_their_values(failure, tmp_path):
    module = import_as_a_worker(tmp_path, "class Shop:\n    def check(price):\n        assert 0 < price < 9\n")
    with pytest.raises(AssertionError) as caught:
        module.Shop.check(12)
    show_assert_values(caught.value)
    assert str(caught.value) == "assert 12 < 9"


def test_difference_of_long_values_is_limited(failure):
    lines = failure([*range(1000)], []).splitlines()
    assert (len(lines), lines[-1]) == (23, "  ... and 981 more")


def test_broken_repr_does_not_replace_the_assertion_error(failure):
    class Broken:
        def __repr__(self):
            raise LookupError

    assert failure(Broken(), 2).endswith("== 2")


def test_without_the_private_function_the_assert_still_fails_and_a_warning_says_why(failure, monkeypatch, caplog):
    with monkeypatch.context() as patch:
        patch.delattr(rewrite, "rewrite_asserts")
        text = failure(1, 2)
    assert text == ""
    assert "may show no values" in caplog.text


def test_without_the_private_attribute_there_are_no_rules_and_a_warning_says_why(monkeypatch, caplog):
    (hook,) = (finder for finder in sys.meta_path if isinstance(finder, rewrite.AssertionRewritingHook))
    assert "test_shop" in rules_of_running_pytest("test_shop")["modules"]
    with monkeypatch.context() as patch:
        patch.delattr(hook, "_must_rewrite")
        rules = rules_of_running_pytest("test_shop")
    assert rules is None
    assert "may show no values" in caplog.text


def test_installed_plugins_are_not_rewritten():
    assert {"anyio", "hypothesis"}.isdisjoint(rules_of_running_pytest("test_shop")["modules"])
