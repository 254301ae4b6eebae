"""Allows and denies the operations of users."""

from minikafka.cluster.admin.controller import send_controller_request, wait_for_metadata_change
from minikafka.cluster.brokers import NOT_STARTED, Brokers
from minikafka.cluster.waits.waits import Waits
from minikafka.core.base.arguments import require_one_of, with_argument_type_checks
from minikafka.core.config.authorizer import STANDARD_AUTHORIZER
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.security.acl import WILDCARD, Acl, PatternType, Permission
lazy from minikafka.core.security.authorization import Operation, ResourceType

_FIELDS = (
    "resource_type", "resource_name", "resource_pattern_type", "principal", "host", "operation",
    "permission_type",
)  # fmt: skip
"""The names in a CreateAcls request for the fields of an `Acl`."""
_OPERATIONS = {
    "topic": "read write create delete alter describe describe_configs alter_configs",
    "group": "read delete describe describe_configs alter_configs",
    "transactional_id": "write describe two_phase_commit",
    "cluster": "create alter describe cluster_action describe_configs alter_configs idempotent_write",
}
"""The operations besides "all" that have an effect on each type of resource."""


@with_argument_type_checks
class AclAdmin:
    """The part of `AsyncCluster` that creates ACLs."""

    def __init__(self, brokers: Brokers, waits: Waits) -> None:
        self._brokers = brokers
        self._waits = waits

    async def allow(
        self,
        user: str,
        operation: str,
        *,
        topic: str | None = None,
        group: str | None = None,
        transactional_id: str | None = None,
    ) -> None:
        """Allow a user to perform an operation. The ACL is in effect when this method returns.

        The first ACL enables Kafka's `StandardAuthorizer`. From then on, as in Kafka, a client
        may do only what an ACL allows. The methods of the cluster need no ACL.

        Args:
            user: name of the user; "*" for all users. Clients without a login are "ANONYMOUS".
            operation: the operation to allow, for example "read", "write", "describe" or "all".
            topic: name of a topic. "*" matches all names, and "orders-*" those with this prefix.
            group: a group id, in the same form.
            transactional_id: a transactional id, in the same form. Each resource that you name gets
                an ACL. If you name none, the ACL applies to the cluster.

        Raises:
            ValueError: the resource has no such operation.
        """
        names = {"topic": topic, "group": group, "transactional_id": transactional_id}
        await self._create_acls("ALLOW", user, operation, names)

    async def deny(
        self,
        user: str,
        operation: str,
        *,
        topic: str | None = None,
        group: str | None = None,
        transactional_id: str | None = None,
    ) -> None:
        """Deny a user an operation, even if another ACL allows it. See `allow` for the arguments.

        This also enables the authorizer. To permit everything else, call `allow(user, "all", …)`
        first.
        """
        names = {"topic": topic, "group": group, "transactional_id": transactional_id}
        await self._create_acls("DENY", user, operation, names)

    async def _create_acls(
        self, permission: str, user: str, operation: str, resource_names: dict[str, str | None]
    ) -> None:
        resources = {kind: name for kind, name in resource_names.items() if name is not None}
        acls = []
        for kind, name in (resources or {"cluster": "kafka-cluster"}).items():
            known = ["all", *_OPERATIONS[kind].split()]
            chosen = Operation[require_one_of(f"the operation on a {kind}", operation, known).upper()]
            is_prefix = name != WILDCARD and name.endswith(WILDCARD)
            acls.append(
                Acl(
                    ResourceType[kind.upper()],
                    name.removesuffix(WILDCARD) if is_prefix else name,
                    PatternType.PREFIXED if is_prefix else PatternType.LITERAL,
                    user if user.startswith("User:") else f"User:{user}",
                    WILDCARD,
                    chosen,
                    Permission[permission],
                )
            )
        self._enable_authorizer()
        shape = {"creations": [dict(zip(_FIELDS, acl, strict=True)) for acl in acls]}
        view = self._brokers.view
        await send_controller_request(view, ApiKey.CREATE_ACLS, 3, shape, lambda answer: answer.results)
        await wait_for_metadata_change(view, self._waits, lambda image: all(acl in (image.acls or ()) for acl in acls))

    def _enable_authorizer(self) -> None:
        """Give the brokers an authorizer, if they have none."""
        # DIVERGENCE(authorizer-without-restart): Kafka reads this config only at its start.
        brokers = self._brokers
        if not brokers.addresses:
            raise RuntimeError(NOT_STARTED)
        if not brokers.given.get("authorizer.class.name"):
            if brokers.protection is not None:
                brokers.protection.save_acls()
            brokers.override_configs(STANDARD_AUTHORIZER)
            for node in brokers.nodes.values():
                node.set_authorizer(STANDARD_AUTHORIZER)
