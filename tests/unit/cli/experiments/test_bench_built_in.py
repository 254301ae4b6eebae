"""The flags of the built-in experiments become settings of their files."""

import pytest

from minikafka.bench.file.built_in_files import built_in_experiment_files
from minikafka.bench.file.sweep import parse_and_expand_sweep
from minikafka.bench.run.fidelity import parsed_broker_config
from minikafka.cli import main
from minikafka.cli.experiments import bench_built_in


@pytest.mark.parametrize(
    ("words", "key", "choice"),
    [
        ("failover --fault crash", "sweep.fault", "kill"),
        ("failover --fault crash,kill --processes", "sweep.fault", "kill"),
        ("rolling-restart --how crash", "sweep.brokers are", "killed"),
    ],
)
def test_crash_selects_the_same_row_as_kill(words, key, choice, monkeypatch):
    settings = {}

    def interrupt_before_the_run(command, file, changes, *args, **kwargs):
        settings.update(changes)
        raise KeyboardInterrupt

    monkeypatch.setattr(bench_built_in, "run_experiment_file", interrupt_before_the_run)
    assert main(["bench", *words.split()]) == 130
    assert settings[key] == [choice]


@pytest.mark.parametrize(("option", "defaults"), [([], None), (["--defaults", "minikafka"], "minikafka")])
@pytest.mark.parametrize("name", built_in_experiment_files())
def test_brokers_have_kafkas_session_unless_the_option_asks_for_short_timeouts(name, option, defaults, monkeypatch):
    pytest.importorskip("aiokafka")
    pytest.importorskip("confluent_kafka")
    clusters = []

    def interrupt_before_the_run(command, file, changes, *args, **kwargs):
        clusters.extend(row.experiment.cluster for row in parse_and_expand_sweep(file.read_text(), file, changes))
        raise KeyboardInterrupt

    monkeypatch.setattr(bench_built_in, "run_experiment_file", interrupt_before_the_run)
    assert main(["bench", name, *option]) == 130
    sessions = {(each.defaults, parsed_broker_config(each).broker_session_timeout_ms) for each in clusters}
    assert sessions == {(defaults, 600 if defaults else 9_000)}
