"""A cluster with three tabs of its console: for the cluster, for a search that it follows, and for Groups and History."""

import time
from collections.abc import Callable, Iterable, Iterator

from tests.browser.walk import verdicts
from tests.browser.walk.account import GROUP, SEARCH, Account
from tests.browser.walk.server import Refused, Server, State
from tests.browser.walk.tabs import Tab

_PAUSE_S_MIN, _PAUSE_S_MAX = 0.03, 0.3


class Walker:
    """Waits until the page, the API and the account agree.

    Attributes:
        account: the state that was last agreed on.
        must_press_follow: the user has left or reloaded the search, which may end Follow.
    """

    def __init__(self, server: Server, overview: Tab, follower: Tab, inspector: Tab, patience_s: float) -> None:
        self.server, self.overview, self.follower, self.inspector = server, overview, follower, inspector
        self.tabs = overview, follower, inspector
        self.account = Account()
        self.must_press_follow = True
        self._patience_s = patience_s

    def wait_out(self, find_differences: Callable[[], Iterable[str]]) -> None:
        """Return as soon as there is no difference. Only a failure waits for the deadline."""
        deadline, pause_s = time.monotonic() + self._patience_s, _PAUSE_S_MIN
        while True:
            is_last_try = time.monotonic() > deadline
            try:
                differences = find_differences()
                # Reading the page is expensive, so only the last try looks beyond the first difference.
                found = list(differences) if is_last_try else [each for each in [next(iter(differences), "")] if each]
            except Refused as error:
                found = [str(error)]
            if not found:
                return
            if is_last_try:
                raise AssertionError("\n".join(found))
            time.sleep(pause_s)
            pause_s = min(pause_s * 1.5, _PAUSE_S_MAX)

    def agree_on(self, account: Account) -> None:
        """Wait for agreement. Of a tab that has left its usual view, only the header counts."""
        had_faults, self.account = self.account.request_faults, account
        self.wait_out(self._compare_cluster)
        if had_faults or account.request_faults:
            self.inspector.open_view("History")
            self.wait_out(self._compare_request_faults)
            self.inspector.open_view("Groups")
        self.wait_out(self._compare_group)
        if self.follower.view() != "Records":
            return
        if self.must_press_follow and account.takes_records(account.followed) and not self.follower.dialog.count():
            self.must_press_follow = False
            self.follower.main.get_by_role("searchbox").fill(SEARCH)
            if not self.follower.is_following():
                self.follower.click("^Follow")
        self.wait_out(self._compare_follow)

    def _compare_cluster(self) -> Iterator[str]:
        state = self.server.read_state()
        yield from verdicts.judge_api(state, self.account)
        if self.overview.view() == "Cluster":
            yield from verdicts.judge_cluster_view(self.overview, state, self.account)
        for tab in (self.overview, self.follower):
            yield from verdicts.judge_any_view(tab, state)
        yield from (f"the page reports an error: {error}" for error in self.inspector.errors)
        if self.server.read_state() != state:
            yield "the API's state keeps changing"

    def _compare_request_faults(self) -> Iterator[str]:
        return verdicts.judge_request_faults(self.inspector, self.server.ask("GET", "faults")["faults"], self.account)

    def _compare_group(self) -> Iterator[str]:
        if self.account.has_group:
            return verdicts.judge_group(self.inspector, self.server.list_missed_records(), self.account)
        return verdicts.differs("the card of a group that does not exist", self.inspector.group_card(GROUP), None)

    def _compare_follow(self) -> Iterator[str]:
        account = self.account
        topic, found = account.topics.get(account.followed), None
        if topic is not None and account.is_steady and _has_leader(self.server.read_state(), account):
            found = self.server.search(account.followed)
            yield from verdicts.judge_search(found, topic)
        yield from verdicts.judge_follow(self.follower, None if self.must_press_follow else found, topic)


def _has_leader(state: State, account: Account) -> bool:
    """Return True if a partition of the followed topic has a running leader; otherwise a search fails."""
    return any(each["leader"] in account.brokers_in("up") for each in state.topics[account.followed]["partitions"])
