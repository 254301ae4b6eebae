"""Security without a security config: ACLs, SASL, delegation tokens, quotas and SCRAM users."""

import time
from typing import Any

from tests.conformance.case import Script, case

DESCRIBE_ACLS, CREATE_ACLS, DELETE_ACLS = 29, 30, 31
CREATE_TOKEN, RENEW_TOKEN, EXPIRE_TOKEN, DESCRIBE_TOKEN = 38, 39, 40, 41
DESCRIBE_QUOTAS, ALTER_QUOTAS = 48, 49
DESCRIBE_SCRAM, ALTER_SCRAM = 50, 51
ANY, TOPIC, READ, ALLOW = 1, 2, 3, 3
EXACT, DEFAULT, SPECIFIED = 0, 1, 2
SHA_256, SHA_512 = 1, 2


@case(DESCRIBE_ACLS, (1, 3))
def acls_without_an_authorizer(s: Script) -> None:
    everything = {"resource_type_filter": ANY, "operation": ANY, "permission_type": ANY}
    s.ask("all", **everything, pattern_type_filter=ANY)
    s.ask("unknown type", **{**everything, "resource_type_filter": 99})


@case(CREATE_ACLS, (1, 3))
def acl_without_an_authorizer(s: Script) -> None:
    acl = {"resource_name": "t", "principal": "User:a", "host": "*", "resource_type": TOPIC}
    acl |= {"operation": READ, "permission_type": ALLOW}
    s.ask("two", creations=[acl, acl])
    s.ask("none", creations=[])
    s.ask("without a name", creations=[{**acl, "resource_name": ""}])


@case(DELETE_ACLS, (1, 3))
def deletion_without_an_authorizer(s: Script) -> None:
    acls = {"resource_type_filter": TOPIC, "operation": READ, "permission_type": ALLOW}
    s.ask("two", filters=[acls, acls])
    s.ask("none", filters=[])


@case(36, (0, 2))
def authentication_on_a_plaintext_listener(s: Script) -> None:
    s.ask("token", auth_bytes=b"\0user\0secret")
    s.ask("nothing", auth_bytes=b"")


@case(CREATE_TOKEN, (1, 3))
def token_on_a_plaintext_listener(s: Script) -> None:
    s.ask("mine", renewers=[], max_lifetime=-1, owner_principal_name=None)
    renewer = {"principal_type": "User", "principal_name": "b"}
    owner = {"owner_principal_type": "User", "owner_principal_name": "a"}
    s.ask("another's", renewers=[renewer], max_lifetime=1000, **(owner if s.version > 2 else {}))


@case(RENEW_TOKEN, (1, 2))
def renewal_on_a_plaintext_listener(s: Script) -> None:
    s.ask("absent", hmac=b"x", renew_period=1000)


@case(EXPIRE_TOKEN, (1, 2))
def expiry_on_a_plaintext_listener(s: Script) -> None:
    s.ask("absent", hmac=b"x", expiry_time_period=-1)


@case(DESCRIBE_TOKEN, (1, 3))
def tokens_on_a_plaintext_listener(s: Script) -> None:
    s.ask("all", owners=None)
    s.ask("none", owners=[])


# --- quotas ---


def entity(**names: str | None) -> list[dict[str, Any]]:
    """Return an entity by its types; None is the default entity."""
    return [{"entity_type": kind.replace("_", "-"), "entity_name": name} for kind, name in names.items()]


def settle(s: Script) -> None:
    """Wait until the broker has applied all changes: Kafka answers before that."""
    who = entity(user=s.name("-last"))
    mark = float(time.time_ns() // 1000)
    ops = [_op("request_percentage", mark)]
    s.other(ALTER_QUOTAS, 1, entries=[{"entity": who, "ops": ops}], validate_only=False)

    def is_applied() -> bool:
        answer = s.other(DESCRIBE_QUOTAS, 1, components=[], strict=False)
        return any(value.value == mark for each in answer.entries for value in each.values)

    s.wait(is_applied, "quotas are not applied")


def alter(s: Script, label: str, *entries: Any, validate_only: bool = False) -> None:
    """Alter quotas, and record the results by entity."""
    given = [{"entity": who, "ops": [_op(name, value) for name, value in values]} for who, values in entries]
    answer = s.ask(label, entries=given, validate_only=validate_only)
    if answer is not None:
        shown = ((_entity(s, each), int(each.error_code), each.error_message) for each in answer.entries)
        s.note(label, sorted(([*each] for each in shown), key=repr))


def _op(name: str, value: float | None) -> dict[str, Any]:
    return {"key": name, "value": value or 0.0, "remove": value is None}


def _entity(s: Script, entry: Any) -> list[list[str | None]]:
    return sorted(
        ([each.entity_type, each.entity_name and s.names.short(each.entity_name)] for each in entry.entity), key=repr
    )


def quotas(s: Script, label: str, *filters: tuple[str, int, str | None], strict: bool = False) -> None:
    """Describe quotas, and record those of this case by entity."""
    if s.api_key == ALTER_QUOTAS:
        settle(s)
    components = [{"entity_type": k, "match_type": m, "match": name} for k, m, name in filters]
    version = 1 if s.api_key != DESCRIBE_QUOTAS else s.version
    answer = s.other(DESCRIBE_QUOTAS, version, components=components, strict=strict)
    entries = answer.entries or ()
    found = [
        [_entity(s, each), sorted([v.key, v.value] for v in each.values)]
        for each in entries
        if s.names.prefix in repr(each) and s.name("-last") not in repr(each)
    ]
    s.note(
        label,
        {
            "code": int(answer.error_code),
            "message": answer.error_message,
            "null": answer.entries is None,
            "entries": sorted(found, key=repr),
        },
    )


@case(ALTER_QUOTAS, (0, 1))
def quotas_that_are_set_and_removed(s: Script) -> None:
    a, b = s.name("-a"), s.name("-b")
    rates = [("producer_byte_rate", 1024.0), ("consumer_byte_rate", 0.5)]
    alter(s, "validate", (entity(user=a), rates[:1]), validate_only=True)
    quotas(s, "only validated", ("user", EXACT, a))
    alter(s, "set", (entity(user=a), rates[:1]), (entity(user=a, client_id=b), rates[:1]))
    alter(s, "default client", (entity(user=a, client_id=None), [("request_percentage", 12.5)]))
    quotas(s, "user", ("user", EXACT, a))
    quotas(s, "user alone", ("user", EXACT, a), strict=True)
    quotas(s, "default", ("user", EXACT, a), ("client-id", DEFAULT, None))
    quotas(s, "specified", ("user", SPECIFIED, None), ("client-id", SPECIFIED, None))
    quotas(s, "all")
    alter(s, "add", (entity(user=a), [("request_percentage", 50.0), ("producer_byte_rate", 9.0)]))
    quotas(s, "added", ("user", EXACT, a), strict=True)
    alter(s, "remove", (entity(user=a), [("producer_byte_rate", None), ("consumer_byte_rate", None)]))
    quotas(s, "removed", ("user", EXACT, a), strict=True)
    alter(s, "remove last", (entity(user=a), [("request_percentage", None)]))
    quotas(s, "none left", ("user", EXACT, a), strict=True)


@case(ALTER_QUOTAS, (0, 1))
def quotas_that_are_refused(s: Script) -> None:
    a, b = s.name("-a"), s.name("-b")
    rate = [("producer_byte_rate", 1024.0)]
    for label, who, values in (
        ("no entity", [], rate),
        ("unknown type", entity(group=a), rate),
        ("empty name", entity(user=""), rate),
        ("address and user", entity(ip="127.0.0.1", user=a), rate),
        ("address with another quota", entity(ip="127.0.0.1"), rate),
        ("unknown quota", entity(user=a), [("nonsense", 1.0)]),
        ("unknown quota removed", entity(user=a), [("nonsense", None)]),
        ("zero", entity(user=a), [("producer_byte_rate", 0.0)]),
        ("negative", entity(user=a), [("request_percentage", -1.0)]),
        ("a fraction", entity(user=a), [("consumer_byte_rate", 1.5)]),
        ("too large", entity(user=a), [("consumer_byte_rate", 1e30)]),
        ("the same quota twice", entity(user=a), rate * 2),
        ("the same type twice", entity(user=a) + entity(user=b), rate),
        ("no quota", entity(user=a), []),
        ("controller rate", entity(user=a), [("controller_mutation_rate", 1.5)]),
    ):
        alter(s, label, (who, values))
        quotas(s, f"after {label}")
    alter(s, "the same entity twice", (entity(user=b), rate), (entity(user=b), [("request_percentage", 1.0)]))
    quotas(s, "after the same entity twice")
    alter(s, "one of two", (entity(user=a), rate), (entity(user=b), [("nonsense", 1.0)]))
    quotas(s, "after one of two")
    s.ask("nothing", entries=[], validate_only=False)


@case(DESCRIBE_QUOTAS, (0, 1))
def filters_of_quotas(s: Script) -> None:
    name = s.name()
    quotas(s, "absent", ("user", EXACT, name))
    quotas(s, "no type", ("", EXACT, name))
    quotas(s, "unknown type", ("group", EXACT, name))
    quotas(s, "twice", ("user", EXACT, name), ("user", DEFAULT, None))
    quotas(s, "exact without a name", ("user", EXACT, None))
    quotas(s, "default with a name", ("user", DEFAULT, name))
    quotas(s, "specified with a name", ("user", SPECIFIED, name))
    quotas(s, "unknown match", ("user", 9, name))
    quotas(s, "address and user", ("ip", DEFAULT, None), ("user", DEFAULT, None))


# --- SCRAM ---


def upsert(name: str, mechanism: int = SHA_256, iterations: int = 4096) -> dict[str, Any]:
    """Return a new credential."""
    salted = {"salt": b"salt", "salted_password": b"p" * 32}
    return {"name": name, "mechanism": mechanism, "iterations": iterations, **salted}


def users(s: Script, label: str, answer: Any) -> None:
    """Record the results by user."""
    if answer is not None:
        shown = [
            [
                s.names.short(each.user),
                int(each.error_code),
                each.error_message and s.names.short(each.error_message),
                sorted([c.mechanism, c.iterations] for c in getattr(each, "credential_infos", ())),
            ]
            for each in answer.results
        ]
        s.note(label, [int(getattr(answer, "error_code", 0)), sorted(shown, key=repr)])


@case(ALTER_SCRAM, (0, 0))
def credentials_of_users(s: Script) -> None:
    a, b, c = s.name("-a"), s.name("-b"), s.name("-c")

    def alter_users(label: str, upsertions: Any = (), deletions: Any = ()) -> None:
        users(s, label, s.ask(label, deletions=list(deletions), upsertions=list(upsertions)))

    def described(label: str, *names: str) -> None:
        settle(s)
        asked = [{"name": name} for name in names]
        users(s, label, s.other(DESCRIBE_SCRAM, 0, users=asked))

    alter_users("new", [upsert(a), upsert(b, SHA_512, 8192)])
    described("both", a, b, c)
    alter_users("second mechanism", [upsert(a, SHA_512, 5000)])
    described("two mechanisms", a)
    alter_users("twice", [upsert(c), upsert(c, SHA_512)])
    alter_users("both ways", [upsert(a)], [{"name": a, "mechanism": SHA_256}])
    alter_users("absent", (), [{"name": c, "mechanism": SHA_256}])
    alter_users("other mechanism", (), [{"name": b, "mechanism": SHA_256}])
    alter_users("no name", [upsert("")], [{"name": "", "mechanism": SHA_256}])
    alter_users("unknown mechanism", [upsert(c, 9)], [{"name": a, "mechanism": 9}])
    alter_users("few iterations", [upsert(c, SHA_256, 4095)])
    alter_users("many iterations", [upsert(c, SHA_256, 16385)])
    alter_users("one of two", [upsert(c), upsert(b, 9)])
    described("after one of two", c, b)
    alter_users("deleted", (), [{"name": a, "mechanism": SHA_256}])
    described("one left", a)
    alter_users("nothing")
    described("same user twice", a, a, b)


@case(DESCRIBE_SCRAM, (0, 0))
def users_that_are_absent(s: Script) -> None:
    s.ask("absent", users=[{"name": s.name()}])
    s.ask("no name", users=[{"name": ""}])
