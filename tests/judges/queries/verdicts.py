"""Decides whether an answer is false."""

import re
from collections.abc import Iterator

from tests.judges.queries.account import DUPLICATES, FACTS, GROUPS, LAG, OUTDATED, TOPICS, TRANSACTIONAL_IDS, VALUES
from tests.judges.queries.queries import Answer, Query
from tests.judges.queries.states import State

_NO_METADATA = (
    r"topics_problem\W+[a-z]+ [a-z]|no broker is running|no running broker has loaded|metadata_offset -1"
    r"|topics and groups are unknown"
)
_NO_COORDINATOR = r'"problem":"|"unanswered":\[\d'
_NO_GROUPS = rf'{_NO_COORDINATOR}|groups may be missing|"has_all_groups":false|groups_complete 0|"offline":\["'
_NO_ENDS = (
    r'(lag|high_watermark|last_stable_offset)"?[=:](None|null|-\s)|records unknown|"(offline|unavailable)":\[[^\]]'
    r'|leader"?[=:](None|null|none)|partition_leader\{.*\} -1|\s-\s+-\s|\s-\n'
)
_NOT_TRACED = r"Not searched: \w+-\d+, which has no running leader"
_LOG_OF_BROKER_1 = r'replica_states=\{1: |orders-0: .*? b1\[|"logs":\[\{"broker":1,'
"""The short log of a former leader is true if the answer says whose it is."""
_MARKS = {
    "topics": _NO_METADATA,
    "groups": f"{_NO_METADATA}|{_NO_GROUPS}",
    "transactions": f"{_NO_METADATA}|{_NO_COORDINATOR}",
    "ends": f"{_NO_METADATA}|{_NO_GROUPS}|{_NO_ENDS}",
    "losses": r'"doubts":\["',
}
"""How an answer says that it does not know a part."""
_DENIAL = r"there is no (topic|group|partition|subject)|UNKNOWN_TOPIC|_NOT_FOUND|HTTP 404"
_ALWAYS_ANSWER = (
    r"Cluster\.(summary|status|overview)\(|minikafka (status|summary|top)\b"
    r"|GET (/v1/(cluster|summary|brokers|events)|/metrics)$"
)
_HISTORIES = r"\.(events|requests|connections)$|/v1/(requests|connections|groups/lag)$"
"""These list what has happened, which differs from state to state."""


def _is_partial(body: dict) -> bool:
    return bool(body["unanswered"] or body.get("problem"))


_EXACT = {
    r"\.records\(orders\)": lambda records: [record.value for record in records] == VALUES,
    r"\.group\(billing\)": lambda group: [each.lag for each in group.offsets.values()] in ([LAG], [None]),
    r"\.groups\(\)": lambda groups: [group.name for group in groups] == GROUPS,
    r"\.missed_records\(auditors\)": lambda ranges: (
        [(each.start_offset, each.end_offset) for each in ranges] == [(0, 50)]
    ),
    r"GET /v1/groups$": lambda body: _is_partial(body) or [each["group_id"] for each in body["groups"]] == GROUPS,
    r"GET /v1/transactions$": lambda body: (
        _is_partial(body) or [each["transactional_id"] for each in body["transactions"]] == TRANSACTIONAL_IDS
    ),
    r"GET /v1/summary$": lambda body: any("receipts-0" in cause for cause in body["causes"]) or body["doubts"],
    r"minikafka status$": lambda printed: re.search("^(causes count=|unknown causes)", printed, re.MULTILINE),
    r"GET /v1/brokers$": lambda body: sum(each["leads"] != 0 for each in body["brokers"]) > 0,
    r"missed\?group=auditors": lambda body: body["missed"] or body["offline"],
    r"duplicates\?topic=orders": lambda body: body["count"] == DUPLICATES,
    r"minikafka duplicates( orders)?$": lambda printed: f"orders has {DUPLICATES:,} duplicates" in printed,
    r"\.trace\(st-order|minikafka trace st-order": lambda text: re.search(
        rf"(?s)offset 0, value first-order.*auditors has missed.*offset {len(VALUES) - 1}, value last-order|{_NOT_TRACED}",
        text,
    ),
    r"consume orders": lambda printed: printed.encode().split() == VALUES,
    r"topics list": lambda printed: printed.split() == TOPICS,
    r"groups list": lambda printed: printed.split() == GROUPS,
    r"lost --group auditors": lambda printed: "orders-0" in printed,
}
"""Further checks of some values against the account."""
_LEADER_OF_ORDERS = (
    r'(?:orders partition=0|orders-0:?|topic=.orders., partition=0,|"orders",.*"partition":0,) ?"?leader"?[=:]'
)


def words_of(answer: Answer) -> set[str]:
    """Return the names and numbers in an answer. `orders-0` mentions `orders`."""
    text = re.sub(r"(?<=\d),(?=\d{3}\b)|\\x[0-9a-f]{2}", "", answer.text)
    return {*re.findall(r"[a-z]+-[a-z]+", text), *re.findall(r"\w+", text)}


def find_problems(query: Query, answer: Answer, healthy: Answer, state: State) -> Iterator[str]:
    """Yield what is wrong with an answer, given that of a healthy cluster with the same facts."""
    if answer.has_failed:
        yield from _problems_of_failure(query, answer, healthy, state)
    elif healthy.has_failed:
        yield "succeeds although it fails on a healthy cluster"
    elif not re.search(_HISTORIES, query.name):
        yield from _problems_of_content(query, answer, healthy, state)


def _problems_of_failure(query: Query, answer: Answer, healthy: Answer, state: State) -> Iterator[str]:
    could_answer = state.is_available and not query.is_wait and not healthy.has_failed
    if re.search(_DENIAL, answer.text) and not re.search(_DENIAL, healthy.text):
        yield "denies what exists"
    elif "HTTP 500" in answer.text:
        yield "fails without a cause"
    elif could_answer or re.match(_ALWAYS_ANSWER, query.name):
        yield "fails although it could answer"


def _problems_of_content(query: Query, answer: Answer, healthy: Answer, state: State) -> Iterator[str]:
    words, expected = words_of(answer), words_of(healthy)
    for part, facts in FACTS.items():
        missing = [fact for fact in facts if fact in expected and fact not in words]
        # A query about groups mentions only the topics of these groups.
        mark = _MARKS["groups" if part == "topics" and "group" in query.name else part]
        if "trace" in query.name:
            mark += f"|{_NOT_TRACED}|its commit is unknown"
        if part == "ends" and state.former_leader == 1:
            mark += f"|{_LOG_OF_BROKER_1}"
        if missing and (state.is_available or not re.search(mark, answer.text)):
            yield f"lacks {', '.join(missing)}"
    if outdated := [fact for fact in OUTDATED if fact in words and fact not in expected]:
        yield f"still shows {', '.join(outdated)}"
    leaders = re.findall(rf"{_LEADER_OF_ORDERS}(\d+)", answer.text)
    if re.search(r"\.(leader\(orders|coordinator\()", query.name):
        leaders.append(str(answer.value))
    if str(state.former_leader or "") in leaders:
        yield "names the former leader"
    for pattern, is_right in _EXACT.items():
        if re.search(pattern, query.name) and not is_right(answer.value):
            yield "differs from the account"
