"""Runs a script as users with different permissions: none, a wrong one, exactly the right ones.

A case names the permissions that its requests need. Each run has a user and resources of its own,
so that no permission of one run helps another. Knows neither server.

Kafka counterpart: none; `AuthorizerIntegrationTest` is the nearest.
"""

import itertools
import json
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final, NamedTuple

from tests.conformance.case import API_NAMES, Script
from tests.conformance.raw_client import ConnectionClosedError, NoAnswerError, RawClient, UndecodableAnswerError

__all__ = ["CLUSTER", "Run", "Server", "UserScript", "all_runs", "needs"]

PASSWORD: Final = "secret"
USERS: Final = 800
"""More than there are runs; servers know them all from the start."""

ALLOW, DENY = 3, 2
LITERAL = 3
TOPIC, GROUP, CLUSTER, ID = 2, 3, 4, 5
READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE = 3, 4, 5, 6, 7, 8
ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT = 9, 10, 11, 12

Need = tuple[int, int, str]
"""An operation, a resource type, and the end of the resource's name."""
Body = Callable[["UserScript"], None]


class Server(NamedTuple):
    """The addresses of a server: for its super user, and for others after a login."""

    plain: str
    sasl: str


class Case(NamedTuple):
    """Requests of one API, and what they need."""

    name: str
    api_key: int
    versions: tuple[int, ...]
    needs: tuple[Need, ...]
    body: Body


class Run(NamedTuple):
    """A case at a version, as a user of one kind.

    Attributes:
        number: distinguishes the users and resources of all runs.
    """

    number: int
    case: Case
    version: int
    kind: str

    def __str__(self) -> str:
        return f"{API_NAMES[self.case.api_key]}/{self.case.name}/v{self.version}/{self.kind}"

    @property
    def user(self) -> str:
        """The name of the user."""
        return f"user{self.number}"

    def acls(self, prefix: str) -> Iterator[dict[str, Any]]:
        """Yield the ACLs of the user, whose resources have this prefix."""
        for at, (operation, resource_type, ending) in enumerate(self.case.needs):
            if self.kind == "none" or self.kind == f"without {at}":
                continue
            name = "kafka-cluster" if resource_type == CLUSTER else prefix + ending
            if self.kind == "wrong":
                # There is only one cluster, so a topic has its name here.
                resource_type = TOPIC if resource_type == CLUSTER else resource_type
                name += "" if name == "kafka-cluster" else "-wrong"
            acl = {
                "resource_type": resource_type,
                "resource_name": name,
                "resource_pattern_type": LITERAL,
                "principal": f"User:{self.user}",
                "host": "*",
                "operation": operation,
                "permission_type": ALLOW,
            }
            yield acl
            if self.kind == "denied" and at == 0:
                yield {**acl, "permission_type": DENY}

    def answers(self, server: Server) -> dict[str, Any]:
        """Return the server's normalised answers."""
        script = UserScript(server, self)
        try:
            script.grant(list(self.acls(script.names.prefix)))
            self.case.body(script)
        except (ConnectionClosedError, NoAnswerError, UndecodableAnswerError) as error:
            script.answers["script"] = f"{type(error).__name__}: {error}"
        finally:
            script.close()
        return dict(json.loads(json.dumps(script.answers)))


class UserScript(Script):
    """A script whose questions come from a user who has logged in."""

    def __init__(self, server: Server, run: Run) -> None:
        super().__init__(server.plain, run.case.api_key, run.version, f"p{run.number}x", server.sasl)
        self._user = run.user

    def connect(self) -> RawClient:
        """Return a connection after a login with PLAIN."""
        client = super().connect()
        client.send(17, 1, mechanism="PLAIN")
        token = f"\0{self._user}\0{PASSWORD}".encode()
        answer = client.send(36, 2, auth_bytes=token)
        assert answer.error_code == 0, answer
        return client

    def grant(self, acls: Sequence[dict[str, Any]]) -> None:
        """Create ACLs as the super user, and wait until the broker has applied them."""
        if not acls:
            return
        answer = self.other(30, 3, creations=acls)
        assert all(each.error_code == 0 for each in answer.results), answer
        self._wait_for(len(acls))

    def withdraw(self) -> None:
        """Delete all ACLs of the user."""
        self.other(31, 3, filters=[self._filter()])
        self._wait_for(0)

    def _filter(self) -> dict[str, Any]:
        return {
            "resource_type_filter": 1,
            "resource_name_filter": None,
            "pattern_type_filter": 1,
            "principal_filter": f"User:{self._user}",
            "host_filter": None,
            "operation": 1,
            "permission_type": 1,
        }

    def _wait_for(self, count: int) -> None:
        def applied() -> bool:
            answer = self.other(29, 3, **self._filter())
            return sum(len(each.acls) for each in answer.resources) == count

        self.wait(applied, "the ACLs are not applied")


_CASES: list[Case] = []


def needs(api_key: int, versions: int | tuple[int, ...], *given: Need) -> Callable[[Body], Body]:
    """Register a case that succeeds with exactly these permissions."""

    def register(body: Body) -> Body:
        found = versions if isinstance(versions, tuple) else (versions,)
        _CASES.append(Case(body.__name__, api_key, found, given, body))
        return body

    return register


def all_runs() -> list[Run]:
    """Return every case at every version as every kind of user."""
    from tests.conformance.permissions import permission_cases

    assert permission_cases
    numbers = itertools.count()
    runs = []
    for case in _CASES:
        kinds = ["none", "wrong", "right", "denied"]
        if len(case.needs) > 1:
            kinds += [f"without {at}" for at in range(len(case.needs))]
        runs += [
            Run(next(numbers), case, version, kind)
            for version in case.versions
            for kind in (kinds if case.needs else ["none"])
        ]
    assert len(runs) <= USERS
    return runs
