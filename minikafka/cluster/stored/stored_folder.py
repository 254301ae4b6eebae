"""Opens the `data` folder of a cluster, and gives the brokers what it remembers."""

from minikafka.cluster.brokers import Brokers, initial_voters
from minikafka.cluster.losses.loss_file import LossFile
from minikafka.cluster.nodes.file_hosting import StoredCluster
from minikafka.cluster.nodes.retention_note import RetentionNote
from minikafka.cluster.security.protection_note import ProtectionNote
from minikafka.cluster.stored.start_settings import StartSettings
from minikafka.core.config.authorizer import STANDARD_AUTHORIZER, authorizer_config
from minikafka.core.config.values import LogConfig
from minikafka.unpatched.files import Path
lazy from minikafka.cluster.security.cluster_security import ClusterSecurity


def open_folder(brokers: Brokers, voter_count: int | None, security: ClusterSecurity | None) -> StartSettings:
    """Lock the folder, and return its settings. A stored cluster keeps its own id, brokers, protection and retention."""
    files = brokers.files
    assert files is not None
    new = StoredCluster(brokers.cluster_id, brokers.ids, racks=brokers.racks(), controllers=brokers.controller_ids)
    voters = initial_voters(brokers.ids, brokers.controller_ids, voter_count)
    stored = files.lock_and_load_cluster(new, voters, are_voters_explicit=bool(voter_count or brokers.controller_ids))
    _inherit_configs(brokers, files.path, security, is_new=not stored.runs)
    _inherit_nodes(brokers, stored)
    log_config = LogConfig.resolve(brokers.configs[brokers.ids[0]])
    brokers.loss_file = LossFile(files, brokers.losses, log_config)
    return StartSettings(files.path, is_new=not stored.runs)


def _inherit_configs(brokers: Brokers, folder: Path, security: ClusterSecurity | None, *, is_new: bool) -> None:
    explicit = brokers.configs[brokers.ids[0]].explicit
    brokers.protection = protection = ProtectionNote(folder, explicit, security, is_new=is_new)
    if protection.has_acls and authorizer_config(explicit) is None:
        brokers.override_configs(STANDARD_AUTHORIZER)
    brokers.retention = RetentionNote(folder, brokers.given, is_new=is_new)
    brokers.override_configs(brokers.retention.inherited)


def _inherit_nodes(brokers: Brokers, stored: StoredCluster) -> None:
    for broker, rack in stored.racks.items():
        brokers.configs.setdefault(broker, brokers.config_of(broker, rack))
    brokers.ids = brokers.first_ids = tuple(stored.racks)
    brokers.add_controllers(stored.controllers)
    brokers.cluster_id = stored.cluster_id
    # With the same seed, ids of topics and processes must not repeat an earlier run's.
    brokers.seeds = brokers.seeds.for_component(f"run-{stored.runs}")
