"""Which episodes a program gets, and how they are distributed over runs."""

from typing import Any

import pytest

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import FAULTS, CheckOptions
from minikafka.check.episode import Episode
from minikafka.check.episodes.episode_choice import FaultEpisodeSelector
from minikafka.check.episodes.schedule import distribute_episodes_over_runs
from minikafka.check.input.input_records import CheckInput, build_input_records
from minikafka.check.observation.application_run import RARE_READ, KafkaUsage, RecordStatement
from minikafka.check.observation.results import COMMAND, LOGS, RECEIVER
from minikafka.check.process.sqlite_sink import SQLITE

SERVER = "the server at db:5432"
SMALL_BACKLOG = "a backlog of more than 47 records"
STORE_FAULTS = {"slow-result", "store-down", "store-cut"}


def choice(*places: str, fault: tuple[str, ...] = (), env: tuple[str, ...] = (), **usage: Any) -> FaultEpisodeSelector:
    """Return the faults for a member of a group with results in these places."""
    options = CheckOptions(program=("worker",), fault=fault, env=env)
    known = KafkaUsage(**{"groups": ["shop"], "has_classic_group": True, "commits": 9, **usage})
    baseline = Baseline(["orders"], list(places), usage=known)
    return FaultEpisodeSelector(options, build_input_records(options, [], {"orders": 1}), baseline, is_single=False)


def names(faults: FaultEpisodeSelector) -> set[str]:
    """Return the names of the planned faults."""
    return {plan.first_fault_name for plan in faults.named}


def test_seeds_select_the_same_faults_as_in_release_0_4():
    faults = choice("invoices", RECEIVER, keeps_files=True, changelogs=["totals"])
    assert " ".join(faults.episode_for_seed(seed).name for seed in range(24)) == (
        "kill-after-commit stop lose-response kill-after-result refuse store-down kill-after-fetch "
        "abort-input kill-before-result slow-result kill-before-commit http-503 store-cut lost-disk "
        "power second-instance pause refuse-commit bad-record rolling-restart kill-before-fetch "
        "kill-after-commit.2 stop.2 lose-response.2"
    )
    assert list(faults.left_out) == [SMALL_BACKLOG]


def test_each_fault_scenario_can_be_selected_by_its_name():
    faults = choice("invoices", RECEIVER)
    for episode in (*faults.generated, *map(faults.episode_for_seed, range(80))):
        assert faults.episode_named(episode.name) == episode
    with pytest.raises(CheckImpossible, match=r"error-middle\+rebalance"):
        faults.episode_named("error-middle+rebalanse")


def test_default_scenarios_fail_the_first_middle_and_last_write_and_include_double_faults():
    default = {episode.name for episode in choice(RECEIVER).default_episodes()}
    assert default >= {"http-503", "error-start", "error-middle", "error-last"}
    assert default >= {f"error-middle+{e}" for e in ("refuse-commit", "rebalance", "stop", "error")}


def test_generated_fault_scenarios_contain_only_the_chosen_faults():
    generated = choice(RECEIVER, fault=("http-503", "stop")).generated
    assert {(e.fate, e.event) for e in generated} == {("error", e) for e in ("", "stop", "error")}


@pytest.mark.parametrize("is_classic", [True, False])
def test_rebalance_after_a_fetch_either_runs_or_is_listed_as_not_covered(is_classic):
    faults = choice("invoices", has_classic_group=is_classic)
    assert ("rebalance-after-fetch" in {episode.name for episode in faults.default_episodes()}) == is_classic
    assert ("a rebalance after a fetch" in faults.left_out) != is_classic


def test_error_injection_is_listed_as_untested_if_the_database_protocol_is_unknown():
    faults = choice(COMMAND, stores=[SERVER])
    assert all("error" not in episode.name for episode in faults.generated)
    assert "without TLS" in faults.left_out[f"an error from {SERVER}"]


@pytest.mark.parametrize("capacity", [1, 2, 16])
@pytest.mark.parametrize("jobs", [1, 8])
def test_fault_scenarios_are_each_scheduled_once_without_exceeding_the_capacity_of_a_run(capacity, jobs):
    episodes = choice("invoices", RECEIVER).default_episodes()
    runs = distribute_episodes_over_runs(episodes, capacity, jobs, startup_s=1)
    assert sorted(e.name for run in runs for e in run) == sorted(e.name for e in episodes)
    assert len(runs) <= max(jobs, 5, -(-len(episodes) // capacity))
    for run in runs:
        assert len(run) <= capacity
        assert all(episode.position != "start" for episode in run[1:])
        assert all(episode.event not in ("pause", "power", "bad-record") for episode in run[:-1])


def test_longest_fault_scenario_gets_its_own_run_if_there_are_enough_jobs():
    runs = distribute_episodes_over_runs(choice("invoices").default_episodes(), 16, 12, startup_s=0.5)
    assert [episode.name for episode in runs[0]] == ["stop"]


def test_refused_write_fault_injects_an_error_for_seed_0_and_an_outage_for_seed_1():
    faults = choice("invoices", fault=("refuse",))
    assert [faults.episode_for_seed(seed).fate for seed in (0, 1)] == ["error", "outage"]


def test_faults_that_cannot_affect_the_program_are_left_out() -> None:
    """Without output topics no produce request can fail, and without commits none can come."""
    faults = choice(LOGS["stdout"], commits=0)
    assert FAULTS.keys() - names(faults) == STORE_FAULTS | {
        "store-error",
        "lose-response",
        "refuse",
        "power",
        "http-503",
        "refuse-commit",
        "lost-disk",
    }
    assert {plan.step_targeted_by_kill for plan in faults.named} == {"", "fetch", "result"}
    assert "did not commit" in faults.left_out["a kill after a commit"]


def test_consecutive_seeds_inject_the_fault_into_each_output_topic_in_turn() -> None:
    """A topic that the program reads back is a sink, too."""
    faults = choice("paid", "failed", fault=("refuse",), written=["retry"], fetched=["retry"])
    plans = [faults.episode_for_seed(seed) for seed in range(4)]
    assert [(plan.sink and plan.sink.name, plan.turn) for plan in plans] == [
        ("paid", 0),
        ("failed", 0),
        ("retry", 0),
        ("paid", 1),
    ]


def test_database_faults_are_scheduled_for_a_proxied_server_and_for_sqlite() -> None:
    """The lock of SQLite cannot lose a response."""
    relayed = choice(COMMAND, stores=[SERVER], known_protocols=[SERVER], env=("URL={via:db:5432}",))
    assert names(relayed) >= STORE_FAULTS
    assert list(relayed.left_out) == ["a kill after a result", SMALL_BACKLOG]
    assert names(choice(COMMAND, stores=[SQLITE])) & STORE_FAULTS == {"store-down", "slow-result"}


@pytest.mark.parametrize(
    ("place", "given", "reason"),
    [
        (COMMAND, {}, "give the program {via:HOST:PORT}"),
        (COMMAND, {"env": ("URL=postgresql://app@db/shop",)}, "app@{via:db:5432}/shop"),
        (COMMAND, {"env": ("URL={via:db:5432}",)}, "sent nothing through {via:db:5432}"),
        ("invoices", {"servers": ["10.0.0.1:6379"]}, "also uses 10.0.0.1:6379"),
        (RECEIVER, {"servers": ["10.0.0.1:6379"]}, "also uses 10.0.0.1:6379"),
    ],
)
def test_database_that_bypasses_the_fault_proxy_is_listed_as_untested_with_the_reason(
    place: str, given: dict[str, Any], reason: str
) -> None:
    """The verdict says so under "Not covered", with the option that helps."""
    assert any(reason in why for why in choice(place, **given).left_out.values())


def test_disk_loss_is_injected_only_if_the_program_can_restore_its_state() -> None:
    """A lost disk needs a changelog or `--fault`, and files that may be results are kept."""
    restorable: dict[str, Any] = {"keeps_files": True, "changelogs": ["totals"]}
    assert "lost-disk" in names(choice("invoices", **restorable))
    assert "lost-disk" not in names(choice(COMMAND, **restorable))
    assert "--fault lost-disk" in choice("invoices", keeps_files=True).left_out["a lost disk"]
    assert names(choice("invoices", keeps_files=True, fault=("lost-disk",))) == {"lost-disk"}


def test_program_must_survive_bad_input_only_if_that_fault_is_requested() -> None:
    """Otherwise it gives a remark."""
    assert choice("invoices").must_survive(Episode("kill"))
    for name in ("bad-record", "abort-input"):
        assert not choice("invoices").must_survive(Episode(name))
        assert choice("invoices", fault=(name,)).must_survive(Episode(name))


def test_slow_write_fault_is_skipped_if_the_program_creates_or_consumes_its_output_topic() -> None:
    """Only a write to another broker can pass the slow one."""
    assert "slow-result" in names(choice("invoices"))
    assert "slow-result" not in names(choice("invoices", created={"invoices": {}}))
    assert "slow-result" not in names(choice("invoices", fetched=["invoices"]))


def test_each_statement_of_a_record_fails_in_an_episode_of_its_own():
    statements = [RecordStatement("HSET", 0, True), RecordStatement("HGET", 0, False)]
    faults = choice(COMMAND, stores=[SERVER], known_protocols=[SERVER], statements={SERVER: statements})
    assert {e.name: e.description for e in faults.default_episodes() if e.statement} == {
        "error-first@1": "a write that is answered with an error",
        "error-first@2": "a read that is answered with an error",
    }


def test_commit_fails_even_if_it_is_the_only_statement_or_comes_after_many():
    commit = RecordStatement("COMMIT", 0, True)
    inserts = [RecordStatement(f"INSERT {table}", 0, True) for table in "abcdefghij"]
    for statements in ([commit], [*inserts, commit]):
        faults = choice(COMMAND, stores=[SERVER], known_protocols=[SERVER], statements={SERVER: statements})
        assert commit in [episode.statement for episode in faults.default_episodes()]
    assert faults.left_out[f"further errors from {SERVER}"] == "only 9 of a record's 11 statements fail"


def test_rare_read_at_which_no_episode_aims_is_listed_as_not_covered():
    statements = [RecordStatement("INSERT a", 0, True), RecordStatement("SELECT flush", RARE_READ, False)]
    faults = choice(COMMAND, stores=[SERVER], known_protocols=[SERVER], statements={SERVER: statements})
    assert not any(episode.statement for episode in faults.generated)
    assert "looks like a read" in faults.left_out[f"an error for SELECT flush at {SERVER}"]


def test_errors_for_single_statements_are_listed_as_not_covered_for_a_program_without_input():
    baseline = Baseline([], ["invoices"], usage=KafkaUsage(stores=[SERVER], known_protocols=[SERVER]))
    faults = FaultEpisodeSelector(CheckOptions(program=("worker",)), CheckInput(), baseline, is_single=False)
    assert faults.left_out[f"an error for each statement at {SERVER}, including COMMIT"] == "it needs input records"


def test_server_answers_with_a_series_of_errors_by_default():
    faults = choice(COMMAND, stores=[SERVER], known_protocols=[SERVER])
    assert [e.name for e in faults.default_episodes() if e.fate == "errors" and e.is_irreplaceable] == ["errors-first"]
