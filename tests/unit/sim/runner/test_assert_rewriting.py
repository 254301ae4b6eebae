"""A failed assert in a worker shows its values, in the modules that pytest would rewrite."""

import asyncio
import os
import pickle
import sys
import threading
import weakref
from importlib.util import module_from_spec, spec_from_file_location

import pytest
from _pytest.assertion import rewrite

from minikafka import sim
from minikafka.sim.assert_values import show_assert_values
from minikafka.sim.runner.assert_rewriting import apply_rules_to_spec, rules_of_running_pytest

RULES = {"file_patterns": ["test_*.py"], "modules": ["helpers"]}


def import_as_a_worker(folder, source, name="test_shop"):
    file = folder / f"{name.rpartition('.')[2]}.py"
    file.write_text(source, "utf-8")
    spec = spec_from_file_location(name, file)
    apply_rules_to_spec(RULES, spec)
    module = module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


@pytest.fixture
def failure(tmp_path):
    """Return a function that imports a module as a worker does, and returns the text of its failed comparison."""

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


def test_program_that_catches_the_error_sees_only_its_own_message(tmp_path):
    module = import_as_a_worker(tmp_path, "def check(price):\n    assert price > 0, f'{price}% is too low'\n")
    with pytest.raises(AssertionError, match=r"^0% is too low\Z") as caught:
        module.check(0)
    show_assert_values(ExceptionGroup("tasks", [caught.value]))
    assert str(caught.value) == "0% is too low\nassert 0 > 0"


@pytest.mark.parametrize(
    "source",
    [
        "n = 0\nassert 0 < n <= 100 / n or n == WANTED",
        "xs = [] if WANTED else [1]\nassert 0 < len(xs) <= xs[0]",
        "queue = [0]\nassert (first := queue.pop()) == WANTED",
        "import enum\nclass State(enum.Enum):\n    NEW = 0\n    assert NEW == WANTED\n    assert NEW < 1",
        "def names(n):\n    assert n + 1 > 0\n    return len(locals())\nassert names(1) == 1 + WANTED",
        "n = WANTED\ndef bump():\n    global n\n    n = 1\n    return n\nassert n < bump()",
        "class Once(list):\n    __bool__ = list.pop\nassert Once([not WANTED]) or False",
        "class Shop(list):\n    def check(self):\n        assert super().__len__() == WANTED\nShop().check()",
        "'A docstring.'\nfrom __future__ import annotations\nassert __doc__ and max(*[0, 0], key=abs) == WANTED",
        "assert f\"{' '.replace(' ', '\xa0')}\".isspace() != WANTED",
    ],
    ids=["nested chain", "chain", "assignment", "enum", "locals", "order", "truth", "super", "future", "f-string"],
)
def test_rewritten_assert_means_what_the_plain_one_means(tmp_path, source):
    import_as_a_worker(tmp_path, source.replace("WANTED", "0"))
    with pytest.raises(AssertionError, match=r"\A\Z"):
        import_as_a_worker(tmp_path, source.replace("WANTED", "1"), "test_failing_shop")


@pytest.mark.parametrize(
    ("condition", "text"),
    [
        ("0 < len(names) < 2", "assert 0 < 2 < 2\n +  where 2 = len(['a', 'b'])"),
        ("not names or (not names[0] and len(names))", "assert not ['a', 'b'] or (not 'a' and len(names))"),
        ("names[0].startswith('{b}')", "assert False\n +  where False = 'a'.startswith('{b}')"),
        ("os.path.sep in names", f"assert {os.sep!r} in ['a', 'b']\n +  where {os.sep!r} = os.path.sep"),
    ],
)
def test_failed_assert_shows_the_evaluated_operands_and_their_origins(tmp_path, condition, text):
    with pytest.raises(AssertionError) as caught:
        import_as_a_worker(tmp_path, f"import os\nnames = ['a', 'b']\nassert {condition}")
    assert caught.traceback[-1].lineno + 1 == 3
    show_assert_values(caught.value)
    assert str(caught.value) == text


def test_assert_releases_its_operands_although_it_has_failed(tmp_path):
    source = "def check(make):\n    try:\n        assert make() is None\n    except AssertionError:\n        pass\n"
    alive = weakref.WeakSet()

    def make():
        alive.add(order := threading.Event())
        return order

    import_as_a_worker(tmp_path, source).check(make)
    assert not alive


async def test_tasks_that_wait_in_one_assert_keep_their_own_operands(tmp_path):
    source = "import asyncio\nasync def check(n):\n    assert n == await asyncio.sleep(0, -n)\n"
    errors = await asyncio.gather(*map(import_as_a_worker(tmp_path, source).check, (1, 2)), return_exceptions=True)
    show_assert_values(ExceptionGroup("tasks", errors))
    assert [str(error).splitlines()[0] for error in errors] == ["assert 1 == -1", "assert 2 == -2"]


class Order:
    """Counts how often it is described, and cannot be pickled."""

    def __init__(self):
        self.descriptions = 0
        self.lock = threading.Lock()

    def __repr__(self):
        self.descriptions += 1
        return "Order()"


def failure_of(check, value):
    with pytest.raises(AssertionError) as caught:
        check(value)
    return caught.value


def test_repeatedly_caught_assert_does_not_format_its_operands_each_time(tmp_path):
    check = import_as_a_worker(tmp_path, "def check(orders):\n    assert not orders\n").check
    order = Order()
    *_, last = (failure_of(check, [order]) for _ in range(100))
    assert order.descriptions == 1
    copied = pickle.loads(pickle.dumps(last))
    show_assert_values(ExceptionGroup("both", [last, copied]))
    assert str(last) == str(copied)
    assert str(last).startswith("assert not [Order()]\n(This assert failed more than once")


def test_failed_assert_shows_operands_as_they_were_before_cleanup_in_every_run(tmp_path):
    source = "async def run(s):\n    xs = [1]\n    try:\n        assert not xs\n    finally:\n        xs.clear()\n"
    scenario = import_as_a_worker(tmp_path, source).run
    assert [str(sim.run(scenario, seed=seed, brokers=1).error) for seed in (1, 2)] == ["assert not [1]"] * 2


def test_difference_of_long_values_is_limited(failure):
    lines = failure([*range(1000)], []).splitlines()
    assert (len(lines), lines[-1]) == (23, "  ... and 981 more")


@pytest.mark.parametrize(
    ("left", "end"),
    [
        (
            sorted([*range(50_000), *range(7, 50_000, 10)]),
            ["  @@ the first difference is at line 9 of 55000 and 50000 @@", "  -7", "  +8"],
        ),
        ([*range(49_999)], ["  @@ the first difference is at line 50000 of 49999 and 50000 @@", "  +49999"]),
    ],
    ids=["duplicates", "last item missing"],
)
def test_failed_comparison_of_very_long_lists_shows_only_the_first_difference(failure, left, end):
    assert failure(left, [*range(50_000)]).splitlines()[2:] == end


def test_broken_repr_does_not_replace_the_assertion_error(failure):
    class Broken:
        def __repr__(self):
            raise LookupError

    assert failure(Broken(), 2).endswith("== 2")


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
