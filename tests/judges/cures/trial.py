"""Shows one symptom with one library, follows the cure, and looks for the symptom again."""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from minikafka import Cluster
from minikafka.advice.profiles import recognize_client
from minikafka.advice.wording import Program, write_cure
from tests.judges.cures.libraries import LIBRARIES
from tests.judges.cures.outcome import Outcome
from tests.judges.cures.reader import follow
from tests.judges.cures.running import ProgramFailed, Setup, command_of
from tests.judges.cures.symptoms import SYMPTOMS, Run, Symptom

CURED = "cured"
_CONFIG = {
    "auto.create.topics.enable": False,
    "group.min.session.timeout.ms": 1_000,
    "group.consumer.heartbeat.interval.ms": 500,
    "group.consumer.min.heartbeat.interval.ms": 500,
}


class Trial(NamedTuple):
    """What happened when one alternative of a cure was followed.

    Args:
        result: `cured`, or what went wrong.
        source: "summary" if the text is what the summary printed, and otherwise "catalogue".
    """

    result: str
    text: str = ""
    source: str = ""


def possible_trials(libraries: Iterable[str], symptoms: Iterable[str] = SYMPTOMS) -> list[tuple[str, str]]:
    """Return each library with each of these symptoms that it can show."""
    return [(name, each) for name in libraries for each in symptoms if SYMPTOMS[each].is_possible_with(LIBRARIES[name])]


def _run(run: Run, setup: Setup) -> tuple[Outcome, Program]:
    """Also return the program as `minikafka check` recognizes it, by the names in its requests."""
    command_of(setup)  # a build must not count against a timeout
    with Cluster(brokers=1, config=_CONFIG | dict(setup.config)) as cluster:
        outcome = run(cluster, setup)
        requests = [each for each in cluster.requests if not each.client_id.startswith(("minikafka", "other"))]
        names = [getattr(each.request, "client_software_name", "") for each in requests if each.api == "ApiVersions"]
        client = recognize_client(*names, *dict.fromkeys(each.client_id for each in requests))
    return outcome, Program(client, has_new_protocol=setup.library.has_new_protocol)


def try_cure(library: str, name: str) -> Iterator[Trial]:
    """Yield a trial for each alternative of the cure for a symptom."""
    symptom = SYMPTOMS[name]
    setup = symptom.mistake(LIBRARIES[library])
    outcome, program = _run(symptom.run, setup)
    if not outcome.has_symptom:
        yield Trial("the mistake has no symptom")
        return
    source, alternatives = "summary", [*follow(line, setup) for line in outcome.summary.splitlines()]
    if not alternatives:
        source, alternatives = "catalogue", list(follow(write_cure(symptom.cure, program), setup))
    if not alternatives:
        yield Trial("the cure changes nothing", write_cure(symptom.cure, program), source)
    for text, cured in alternatives:
        try:
            yield Trial(_judge_cured(symptom, cured), text, source)
        except ProgramFailed as error:
            yield Trial(f"the program does not start: {error}", text, source)


def _judge_cured(symptom: Symptom, cured: Setup) -> str:
    outcome, _ = _run(symptom.run, cured)
    if outcome.has_symptom:
        return "the symptom remains"
    if outcome.lost:
        return f"records are lost: {sorted(outcome.lost)}"
    lost = _run(symptom.look_alike, cured)[0].lost
    return f"the similar correct program loses records: {sorted(lost)}" if lost else CURED
