"""One broker in a process of its own, which reaches the other brokers over TCP.

Every process gets the same list of voters, and finds the other brokers in the metadata.
Counterpart: kafka.server.KafkaRaftServer with process.roles=broker,controller for a voter, and
broker for an observer; controller.quorum.voters.
"""

import hashlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from uuid import UUID

from msgspec.structs import replace

from minikafka.broker.event_history import EventHistory
from minikafka.broker.net.network import Network
from minikafka.cluster.nodes.data_directory import DataDirectory
from minikafka.cluster.nodes.hosting import BrokerEnvironment, DataDirectoryRefused, process_memory_budget
from minikafka.cluster.nodes.node import Node
from minikafka.cluster.nodes.retention_note import RetentionNote
from minikafka.cluster.runtime.seed_and_clock import fresh_seed, wall_ms
from minikafka.cluster.security.protection_note import ProtectionNote
from minikafka.cluster.stored.start_settings import StartSettings
from minikafka.cluster.stored.stored_notes import describe_overridden_configs
from minikafka.cluster.views.observe import ClusterView
from minikafka.core.base.addresses import EVERY_INTERFACE, ClientListener, format_host_port
from minikafka.core.base.clock import LoopClock
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import ZERO_ID, format_base64_uuid
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.base.seeds import Seeds, random_id
from minikafka.core.config.authorizer import authorizer_config
from minikafka.core.config.listeners import secured_controller_listener
from minikafka.core.config.unused import has_security_config
from minikafka.core.config.values import NEWEST_RELEASE, BrokerConfig, ConfigError
from minikafka.core.log.checkpoint import DamagedFile
from minikafka.core.log.storage import MemoryStorage, Storage
from minikafka.core.quorum.voters import static_voters
from minikafka.faults import named
from minikafka.unpatched import asyncio
from minikafka.unpatched.files import Path
from minikafka.unpatched.sockets import socket
lazy from minikafka.cluster.client.inter_broker import InterBrokerConnector
lazy from minikafka.cluster.importing.importer import IMPORT_CONFIG
lazy from minikafka.cluster.importing.importing_broker import import_logs_into_storage
lazy from minikafka.cluster.security.broker_link import inherit_link_from_clients, is_link_mapped
lazy from minikafka.cluster.security.client_settings import ConnectionDetails
lazy from minikafka.cluster.security.cluster_security import ClusterSecurity
lazy from minikafka.cluster.security.run_certificates import SharedCertificates
lazy from minikafka.cluster.security.scram_users import has_different_password, store_scram_users
lazy from minikafka.cluster.security.secured_node import SecuredNode

logger = BrokerLogger(__name__)

type Address = tuple[str, int]
_ID_BYTES = 16


@dataclass(frozen=True, slots=True)
class StandaloneOptions:
    """The settings of a `StandaloneBroker`.

    Args:
        voters: address of each voter's listener for brokers, by id.
        listen: address for clients, without `listeners`; port 0 picks a free port.
        broker_listen: address for brokers; None is the voter's own address, or a free port.
        data: directory for the logs; None keeps them in memory.
        cluster_id: None takes the data directory's id, or derives one from the voters.
        listeners: the listeners for clients.
        release: the release of Kafka that the broker emulates, a name in `RELEASES`.
        import_from: log directories of Apache Kafka whose topics a new cluster starts with. They
            have no effect if `data` has files.
        users: passwords by name, for listeners with SASL.
    """

    node_id: int
    voters: Mapping[int, Address]
    listen: Address = ("127.0.0.1", 9092)
    broker_listen: Address | None = None
    data: Path | None = None
    cluster_id: str | None = None
    config: Mapping[str, str] = field(default_factory=dict)
    listeners: tuple[ClientListener, ...] = ()
    release: str = NEWEST_RELEASE
    import_from: tuple[Path, ...] = ()
    users: Mapping[str, str] | None = None


def derive_cluster_id(voters: Mapping[int, Address]) -> str:
    """Derive a cluster id from the voters: it is the same in each of their processes."""
    text = ",".join(f"{voter}@{host}:{port}" for voter, (host, port) in sorted(voters.items()))
    digest = hashlib.blake2b(text.encode(), digest_size=_ID_BYTES).digest()
    return format_base64_uuid(UUID(bytes=digest))


def _inter_broker_bind_and_advertised_addresses(options: StandaloneOptions) -> tuple[Address, Address]:
    """Return where a broker listens for other brokers, and the address that they get."""
    own = options.voters.get(options.node_id)
    host = options.listeners[0].host if options.listeners else options.listen[0]
    bound = options.broker_listen or own or (host, 0)
    return bound, own or (socket.gethostname() if bound[0] in EVERY_INTERFACE else bound[0], 0)


def _refuse_anonymous_brokers(config: Mapping[str, str]) -> None:
    """Raise ConfigError if the authorizer denies brokers on a plaintext controller listener.

    Kafka's brokers cannot register then. This listener checks no permissions, so it would be open.
    """
    authorizer = authorizer_config(config)
    name = config.get("controller.listener.names")
    if authorizer is None or not name or authorizer.allow_everyone_if_no_acl_found:
        return
    if "User:ANONYMOUS" not in authorizer.super_users:
        raise ConfigError(
            f"the controller listener {name.partition(',')[0].strip()} is plaintext, and the "
            "authorizer denies its User:ANONYMOUS, as in Kafka: give it SASL_SSL in "
            "listener.security.protocol.map, or add User:ANONYMOUS to super.users"
        )


class StandaloneSecurity:
    """TLS and SASL of a broker's process; `close` removes the keys that it has made.

    Attributes:
        cluster: None if all listeners are plaintext.
        opener: opens connections to other brokers; None if they are plaintext.
        warnings: one line for each thing that protects less than it seems to.

    Raises:
        ConfigError: a config is invalid, or cannot be enforced.
    """

    def __init__(self, options: StandaloneOptions) -> None:
        self.cluster: ClusterSecurity | None = None
        self.opener: InterBrokerConnector | None = None
        self.warnings: list[str] = []
        self._certificates: SharedCertificates | None = None
        bound, advertised = _inter_broker_bind_and_advertised_addresses(options)
        link = secured_controller_listener(options.config, bound[0])
        is_open = [listener.protocol == "PLAINTEXT" for listener in options.listeners] or [True]
        if link is None and all(is_open) and options.users:
            raise ConfigError("--user needs a listener with SASL: add --security sasl_plaintext")
        has_configs = has_security_config(options.config) or authorizer_config(options.config) is not None
        if link is None and all(is_open) and not has_configs:
            return
        try:
            self._set_up_security(options, link and replace(link, advertised_host=advertised[0]))
        except BaseException as error:
            self.close()
            if isinstance(error, OSError):
                message = f"cannot keep certificates in {error.filename}: {error.strerror}"
                raise ConfigError(message) from error
            raise

    def _set_up_security(self, options: StandaloneOptions, inter_broker_listener: ClientListener | None) -> None:
        # All brokers of a cluster have the same voters, and so the same authority.
        name = options.cluster_id or derive_cluster_id(options.voters)
        self._certificates = SharedCertificates(name, options.data)
        self.cluster = ClusterSecurity(
            options.listeners,
            options.config,
            options.users,
            self._certificates.open,
            link=inter_broker_listener,
            release=options.release,
        )
        self.warnings += self.cluster.warnings
        bound, advertised = _inter_broker_bind_and_advertised_addresses(options)
        if options.listeners and not is_link_mapped(options.config):
            is_alone = list(options.voters) == [options.node_id]
            inherit_link_from_clients(self.cluster, bound[0], advertised[0], is_alone=is_alone)
        if self.cluster.link is not None:
            self.opener = InterBrokerConnector(self.cluster)
            return
        _refuse_anonymous_brokers(options.config)
        if any(each.protocol != "PLAINTEXT" for each in options.listeners) or authorizer_config(options.config):
            self.warnings.append(
                f"the controller listener {format_host_port(*bound)} has no TLS and SASL, and a client "
                "there can read and change everything; give it SASL_SSL with "
                "controller.listener.names and listener.security.protocol.map"
            )

    def save_certificate_authority(self) -> None:
        """Store the certificate authority in the data directory, if the broker has both."""
        if self._certificates is not None:
            self._certificates.save_certificate_authority()

    def close(self) -> None:
        """Remove the keys, as far as no other broker needs them."""
        if self._certificates is not None:
            self._certificates.close()


class StandaloneBroker:
    """One broker in a process of its own; create it in a running event loop.

    Attributes:
        failed: raises the error if the data directory fails. The broker writes nothing after
            that, and the process should end at once.
        security: the TLS and SASL settings of its listeners.

    Raises:
        ConfigError: Kafka rejects the value of a config.
        DataDirectoryRefused, OSError: the data directory cannot be used.
        ImportRefused: `import_from` cannot be imported.
    """

    def __init__(self, options: StandaloneOptions) -> None:
        loop = asyncio.get_running_loop()
        self.options = options
        self.failed: asyncio.Future[None] = loop.create_future()
        self.security = StandaloneSecurity(options)
        self._directory: DataDirectory | None = None
        self._retention: RetentionNote | None = None
        self._protection: ProtectionNote | None = None
        try:
            self._node = self._make_node(loop)
        except BaseException:
            self._release_keys_and_directory()
            raise

    def _make_node(self, loop: asyncio.AbstractEventLoop) -> Node:
        options = self.options
        security = self.security.cluster
        needed = {} if security is None else security.configs
        config = BrokerConfig.parse(options.node_id, {**options.config, **needed}, options.release)
        # Each start needs a new incarnation id, so the seed cannot be chosen.
        seeds = Seeds(fresh_seed())
        cluster_id = options.cluster_id or derive_cluster_id(options.voters)
        storage: Storage = MemoryStorage()
        if options.data is not None:
            self._directory = DataDirectory(
                options.data,
                options.node_id,
                options.cluster_id,
                new_id=lambda: random_id(seeds.new_generator("directory")),
                default_cluster_id=cluster_id,
            )
            cluster_id = self._directory.cluster_id
            storage = self._directory.create_fail_stop_storage(loop, self._on_disk_failure)
        is_new = not storage.list("")
        if options.import_from and is_new:
            config = config.with_overrides({**IMPORT_CONFIG, **config.explicit})
            self._import_logs(storage, config, cluster_id)
        elif options.import_from:
            message = "nothing is imported, because %s has logs: to import again, use a new directory"
            logger.warning(message, options.data)
        if options.data is not None:
            self._protection = ProtectionNote(options.data, config.explicit, security, is_new=is_new)
            self._retention = RetentionNote(options.data, config.explicit, is_new=is_new)
            config = config.with_overrides(self._retention.inherited)
        self._settings = StartSettings(options.data, is_new=is_new)
        new_node: Callable[..., Node] = Node
        if security is not None:
            new_node = partial(SecuredNode, security)
        return new_node(
            options.node_id,
            config,
            cluster_id=cluster_id,
            voters=static_voters(tuple(options.voters)),
            seeds=seeds,
            environment=self._broker_environment(loop, storage),
        )

    def _import_logs(self, storage: Storage, config: BrokerConfig, cluster_id: str) -> None:
        options = self.options
        try:
            import_logs_into_storage(storage, options.import_from, config, options.voters, cluster_id)
        except BaseException:
            for name in storage.list(""):
                storage.delete(name)
            raise

    def _broker_environment(self, loop: asyncio.AbstractEventLoop, storage: Storage) -> BrokerEnvironment:
        options = self.options
        listeners = options.listeners or (ClientListener(*options.listen),)
        (broker_host, broker_port), address = _inter_broker_bind_and_advertised_addresses(options)
        opener = None if self.security.opener is None else self.security.opener.open_stream
        clock = LoopClock(loop.time, wall_ms)
        events = EventHistory(clock.wall_ms)
        events.expects_failures = True  # they come from outside the process
        budget = process_memory_budget()
        budget.add(self, [storage] if isinstance(storage, MemoryStorage) else [])
        return BrokerEnvironment(
            listeners=listeners,
            network=Network(loop, "tcp", dict(options.voters), opener=opener),
            storage=storage,
            clock=clock,
            events=events,
            broker_host=broker_host,
            broker_port=broker_port,
            advertised_to_brokers=address,
            log_directory=ZERO_ID if self._directory is None else self._directory.id,
            memory_budget=budget,
            is_from_files=self._directory is not None,
        )

    @property
    def address(self) -> str:
        """`host:port` for clients of the first listener; valid after `start`."""
        return self._node.address

    @property
    def connection_details(self) -> ConnectionDetails:
        """How a client reaches the first listener; valid after `ready`."""
        if self.security.cluster is None:
            return ConnectionDetails(self.address)
        listener = next(listener for listener in self._node.listeners if listener.is_advertised)
        access = self.security.cluster.connection_details(listener, self.address)
        image = self._node.broker.image
        if access.user and has_different_password(image, access.mechanism, *access.user):
            lacks = f"the password of {access.user[0]} that the cluster has stored"
            return replace(access, user=None, lacks=(*access.lacks, lacks))
        return access

    @property
    def node(self) -> Node:
        """The broker with its listeners."""
        return self._node

    async def start(self) -> None:
        """Listen, and begin to register with the controller.

        Raises:
            OSError: an address cannot be bound; call `stop` to release the others.
            DataDirectoryRefused: a file in the data directory is damaged.
        """
        # The credentials of an earlier start must be gone before a client can use them.
        self._node.refuses_clients = self._admits_clients_late
        try:
            await self._node.start()
        except DamagedFile as error:
            raise DataDirectoryRefused(f"{self.options.data}/{error}") from error
        except KafkaError:
            self._raise_if_data_directory_failed()
            raise

    def _raise_if_data_directory_failed(self) -> None:
        """Raise DataDirectoryRefused if a call of the file system has failed."""
        has_failed = self.failed.done() and not self.failed.cancelled()
        error = self.failed.exception() if has_failed else None
        if isinstance(error, OSError):
            message = f"cannot use {self.options.data}: {error.strerror or error}"
            raise DataDirectoryRefused(message) from error

    async def ready(self) -> None:
        """Wait until this broker is registered and unfenced and accepts clients.

        A node that is only a controller waits until the quorum has a leader.

        Raises:
            TimeoutError: not within `initial.broker.registration.timeout.ms`; the message has
                the reason.
            DataDirectoryRefused: the data directory has failed meanwhile, or a config that protects records
                cannot be applied.
            KafkaError: the controller did not store the users.
            OSError: a port for clients was taken meanwhile.
        """
        timeout_s = self._node.config.initial_broker_registration_timeout_ms / 1000
        loop = asyncio.get_running_loop()
        if not self._node.config.broker_registration_enable:
            metadata = self._node.broker.metadata
            clock = self._node.broker.clock
            deadline_ms = clock.monotonic_ms() + int(timeout_s * 1000)
            if not await metadata.wait_for_controller(deadline_ms):
                raise TimeoutError(f"the voters elected no controller within {timeout_s:g} s")
            self._save_settings()
            if self._admits_clients_late and not self._has_sasl:
                await self._node.run_in_broker_context(self._node.admit_clients())
            return
        registered = loop.create_task(self._node.wait_until_ready(loop.time() + timeout_s))
        self.failed.add_done_callback(lambda _: registered.cancel())
        try:
            await registered
        except asyncio.CancelledError:
            self._raise_if_data_directory_failed()
            raise
        except TimeoutError as error:
            raise TimeoutError(f"not registered within {timeout_s:g} s{self.registration_problem}") from error
        self._save_settings()
        await self._settings.apply_to_brokers(ClusterView({self.options.node_id: self._node}), self._node.config)
        if self._has_sasl:
            await self._store_users()
        if self._admits_clients_late:
            await self._node.run_in_broker_context(self._node.admit_clients())
        for note in describe_overridden_configs(self._node.broker, self.options.config):
            logger.warning("%s", note)

    def _save_settings(self) -> None:
        if self._protection is not None:
            self._protection.check_stored_users(self._node.broker.image)
        self.security.save_certificate_authority()
        if self._retention is not None:
            self._retention.save()
        if self._protection is not None:
            self._protection.save()

    @property
    def _admits_clients_late(self) -> bool:
        return self._has_sasl or (self._protection is not None and self._protection.needs_stored_users)

    @property
    def _has_sasl(self) -> bool:
        return self.security.cluster is not None and bool(self.security.cluster.logins)

    async def _store_users(self) -> None:
        """Store the credentials of this start's users, in place of those of earlier starts."""
        assert self.security.cluster is not None
        view = ClusterView({self.options.node_id: self._node})
        salts = Seeds(fresh_seed()).new_generator("scram-salt")
        await store_scram_users(view, self.security.cluster.scram_users, salts, keeps_changed_passwords=True)

    @property
    def registration_problem(self) -> str:
        """The last reason why the broker could not register, after a colon, or an empty string."""
        machine = self._node.broker.quorum.machine
        if machine.survey is not None and (awaited := machine.survey.voters_yet_to_report(machine.voters)):
            return (
                f": this voter has no metadata, so it waits for {named(tuple(awaited))}. Start each "
                "missing voter, with an empty data directory if its files are lost"
            )
        refusal = self._node.broker.lifecycle.refusal
        return f": {refusal}" if refusal else ""

    async def stop(self) -> None:
        """Shut down cleanly, and release the ports and the directory."""
        try:
            await self._node.stop()
        finally:
            self._release_keys_and_directory()
            if self.failed.done():
                self.failed.exception()
            self.failed.cancel()

    def _release_keys_and_directory(self) -> None:
        self.security.close()
        if self._directory is not None:
            self._directory.close()

    def _on_disk_failure(self, error: OSError) -> None:
        if not self.failed.done():
            self.failed.set_exception(error)
