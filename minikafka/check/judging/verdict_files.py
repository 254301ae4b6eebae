"""Writes a verdict as JUnit XML for a CI system, and as one HTML page for people."""

from collections.abc import Iterator
from functools import partial
from itertools import groupby
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions
from minikafka.check.judging.findings import Finding, labelled_cause_and_fixes
from minikafka.check.judging.verdict import Verdict
from minikafka.core.base.words import format_list
from minikafka.harness.axes import format_number, time_axis
from minikafka.harness.page import (
    Markup,
    escape_unsafe_xml_characters,
    html_element,
    join_markup,
    render_html_document,
    render_html_table,
    responsive_svg,
)
from minikafka.version import __version__

_LANES = {
    "input": ("stored", "answered", "aborted"),
    "received": ("received",),
    "results": ("sent", "acknowledged", "refused", "unconfirmed", "forwarded"),
    "commits": ("committed",),
}
_LINES = {
    "signalled": "SIGTERM",
    "killed": "killed",
    "stopped": "ended",
    "started": "started",
    "rebalanced": "rebalance",
    "fault": "fault",
    "failed": "fault",
    "event": "fault",
    "disrupted": "fault",
    "refused": "refused",
}
_WIDTH = 900
_LEFT = 70
_RIGHT = 24
_TOP = 46
_LANE = 30
_STYLE = """
body { max-width: 62rem } svg .step { stroke: var(--accent) } svg circle { fill: var(--warn) }
svg .onset { stroke-dasharray: 3 3 } svg .fatal { fill: none; stroke: var(--bad); stroke-width: 2.5 }
"""


def write_junit_and_html_reports(options: CheckOptions, outcome: Verdict | CheckImpossible) -> None:
    """Write the files that `--junit` and `--report` name, also if there is no verdict.

    Raises:
        CheckImpossible: a file cannot be written.
    """
    title = options.name or options.application or " ".join(options.program)
    mask = options.make_password_masker(is_shared=True)
    title = mask(title)
    if isinstance(outcome, Verdict):
        outcome = outcome.without_secrets(is_shared=True)
    else:
        outcome = CheckImpossible(mask(str(outcome)), list(map(mask, outcome.output)))
    for name, text_of in ((options.junit, _render_junit), (options.report, _render_page)):
        if name is not None:
            try:
                options.resolve_file_path(name).write_text(
                    escape_unsafe_xml_characters(text_of(title, outcome)), "utf-8"
                )
            except OSError as error:
                raise CheckImpossible(f"cannot write {name}: {error.strerror}") from error


def _render_junit(title: str, outcome: Verdict | CheckImpossible) -> str:
    """Return a suite with one test for each fault."""
    suites = Element("testsuites")
    suite = SubElement(suites, "testsuite", name=f"minikafka check {title}")

    def add_test_case(name: str) -> Element:
        return SubElement(suite, "testcase", classname=f"minikafka check {title}", name=name)

    if isinstance(outcome, CheckImpossible):
        error = SubElement(add_test_case("can be checked"), "error", message=str(outcome))
        error.text = "\n".join(outcome.output)
    else:
        suite.set("time", f"{outcome.seconds:.1f}")
        cases: dict[str, set[str]] = {name: set() for name in outcome.covered}
        failed = {*finding.episode_or_seed_labels for finding in outcome.findings}
        for label, faults in outcome.faults_by_episode_or_seed.items():
            for name in faults or (["other runs"] if label in failed else []):
                cases.setdefault(name, set()).add(label)
        for name, labels in cases.items():
            findings = [finding for finding in outcome.findings if labels & set(finding.episode_or_seed_labels)]
            test_case = add_test_case(name)
            if findings:
                failure = SubElement(test_case, "failure", message=str(findings[0].cause), type=findings[0].kind)
                failure.text = "\n\n".join(map(outcome.story, findings))
        for name, why in outcome.not_covered.items():
            SubElement(add_test_case(name), "skipped", message=why)
        if outcome.interrupted:
            SubElement(add_test_case("runs to its end"), "error", message=outcome.summary)
        SubElement(suite, "system-out").text = outcome.text()
    tags = {"tests": "testcase", "failures": "failure", "errors": "error", "skipped": "skipped"}
    for attribute, tag in tags.items():
        suite.set(attribute, str(len(suite.findall(f".//{tag}"))))
    indent(suites)
    return f'<?xml version="1.0" encoding="utf-8"?>\n{tostring(suites, "unicode")}\n'


def _render_page(title: str, outcome: Verdict | CheckImpossible) -> str:
    if isinstance(outcome, CheckImpossible):
        output = html_element("pre", "panel", "\n".join(outcome.output))
        parts = [html_element("p", "bad", f"No verdict: {outcome}"), output]
    else:
        parts = list(_render_sections(outcome))
    return render_html_document(f"minikafka check: {title}", _STYLE, parts)


def _render_sections(verdict: Verdict) -> Iterator[Markup]:
    kind = "bad" if verdict.findings or verdict.interrupted else "good"
    yield html_element("p", "dim", f"{verdict.basis}. minikafka {__version__}")
    yield html_element("p", kind, html_element("b", "", verdict.summary))
    yield html_element("p", kind, verdict.headline)
    yield from (html_element("p", "dim", caveat) for caveat in verdict.caveats)
    findings = [*verdict.findings, *verdict.accepted]
    rows = [
        (
            html_element("a", "", finding.violated_rule, href=f"#finding-{number}"),
            format_list(finding.faults) if finding.faults else finding.episode or f"seed {finding.seed}",
            ("fails" if finding in verdict.findings else "accepted")
            + ("" if finding.is_avoidable else ", unavoidable"),
            str(finding.records),
        )
        for number, finding in enumerate(findings, 1)
    ]
    if rows:
        heads = ("broken rule", "smallest set of faults", "outcome", "records")
        yield html_element("div", "panel findings", render_html_table(heads, rows, 0, 1, 2))
    for number, finding in enumerate(findings, 1):
        is_accepted = number > len(verdict.findings)
        title = f"{finding.title}, accepted" if is_accepted else finding.title
        parts = _render_finding(verdict, finding, title)
        yield html_element("section", "panel" if is_accepted else "panel harmed", *parts, id=f"finding-{number}")
    missing = [f"{name}: {why}" for name, why in verdict.not_covered.items()]
    for heading, lines in {"Not covered": missing, "Remarks": verdict.remarks}.items():
        if lines:
            yield html_element("h2", "", heading)
            yield html_element("ul", "", *(html_element("li", "", line) for line in lines))
    runs = []
    for label, faults in verdict.faults_by_episode_or_seed.items():
        links = [
            html_element("a", f"badge {'bad' if f in verdict.findings else 'warn'}", f.kind, href=f"#finding-{n}")
            for n, f in enumerate(findings, 1)
            if label in f.episode_or_seed_labels
        ]
        runs.append((label, "; ".join(faults), join_markup(links) or html_element("span", "dim", "none")))
    yield html_element("h2", "", "Episodes" if verdict.episodes else "Runs")
    columns = ("episode" if verdict.episodes else "seed", "faults", "findings")
    yield html_element("div", "panel runs", render_html_table(columns, runs, 0, 1, 2))


def _render_finding(verdict: Verdict, finding: Finding, title: str) -> Iterator[Markup]:
    yield html_element("h3", "", title)
    if finding.marks:
        origin = f"episode {finding.episode}" if finding.episode else f"run of seed {finding.seed}"
        caption = f"The {origin}. Each stroke is a step."
        if any(is_own for _, _, is_own in finding.marks):
            caption += f" Dots are steps of {finding.record}."
        if finding.fatal_s is not None:
            caption += " The ring marks the step after which the outcome was final."
        yield responsive_svg(caption, _WIDTH, partial(_draw_timeline, finding))
        yield html_element("p", "dim", caption)
    yield html_element("pre", "", "\n".join(finding.story))
    for label, text in labelled_cause_and_fixes(finding, verdict.replay_command(finding)):
        yield html_element("p", "", html_element("b", "", f"{label}: "), text)
    if finding.output:
        yield html_element("h4", "", "The program's output at the fault")
        yield html_element("pre", "output", "\n".join(finding.output))


def _draw_timeline(finding: Finding, width: int) -> tuple[Markup, int]:
    """Return the steps of a run over time, with a lane for each kind, and their height."""
    marks = finding.marks
    bottom = _TOP + len(_LANES) * _LANE
    first_s = int(min((at_s for at_s, kind, _ in marks if kind == "stored"), default=marks[0][0]))
    axis = time_axis(max(at_s for at_s, _, _ in marks) - first_s, width // 80)

    def time_to_x(at_s: float) -> float:
        return round(_LEFT + axis.fraction_along_axis(at_s - first_s) * (width - _LEFT - _RIGHT), 1)

    shapes = []
    for tick in axis.ticks:
        x = time_to_x(first_s + tick)
        text = f"{format_number(first_s + tick)} s"
        shapes.append(html_element("line", "grid", x1=x, x2=x, y1=_TOP, y2=bottom + 4))
        shapes.append(html_element("text", "tick", text, x=x, y=bottom + 16, text_anchor="middle"))
    fatal_y = None
    for number, (name, kinds) in enumerate(_LANES.items()):
        y = _TOP + number * _LANE + _LANE // 2
        own = [m for m in marks if m[1] in kinds and m[0] >= first_s]
        strokes = "".join(f"M{x} {y - 6}v12" for x in dict.fromkeys(time_to_x(m[0]) for m in own))
        shapes += [html_element("text", "", name, x=0, y=y + 4), html_element("path", "step", d=strokes)]
        for at_s, kind, is_own in own:
            hint = html_element("title", "", f"{at_s:.3f} s: {kind}")
            if is_own:
                shapes.append(html_element("circle", "", hint, cx=time_to_x(at_s), cy=y, r=5))
            fatal_y = y if at_s == finding.fatal_s else fatal_y
    if finding.fatal_s is not None:
        hint = html_element("title", "", str(finding.cause))
        shapes.append(html_element("circle", "fatal", hint, cx=time_to_x(finding.fatal_s), cy=fatal_y or _TOP, r=10))
    lines = [(time_to_x(at_s), _LINES[kind]) for at_s, kind, _ in marks if kind in _LINES and at_s >= first_s]
    # An outage refuses many writes in a row.
    lines = [next(same) for _, same in groupby(lines, key=lambda line: line[1])]
    for number, (x, word) in enumerate(lines):
        y = 12 + number % 3 * 13
        is_left = x > width - _LEFT
        anchor = {"x": x - 3, "text_anchor": "end"} if is_left else {"x": x + 3}
        shapes.append(html_element("line", "onset", x1=x, x2=x, y1=y, y2=bottom))
        shapes.append(html_element("text", "named", word, y=y, **anchor))
    return join_markup(shapes), bottom + 24
