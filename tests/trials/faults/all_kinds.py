"""Every kind of fault by its name, for planted bugs that need one."""

from minikafka.sim.chaos import ALL_KINDS
from tests.trials.faults.disk import DISK_KINDS
from tests.trials.faults.group import GROUP_KINDS
from tests.trials.faults.producer import PRODUCER_KINDS
from tests.trials.faults.quorum import QUORUM_KINDS
from tests.trials.faults.rare import AIMED_KINDS
from tests.trials.faults.rare_client import RARE_CLIENT_KINDS
from tests.trials.faults.rare_group import RARE_GROUP_KINDS
from tests.trials.faults.replication import DIRECTED_KINDS
from tests.trials.faults.security import SECURITY_KINDS
from tests.trials.faults.transaction import TRANSACTION_KINDS

KINDS = {
    kind.__name__: kind
    for kind in (
        *ALL_KINDS,
        *DIRECTED_KINDS,
        *QUORUM_KINDS,
        *GROUP_KINDS,
        *AIMED_KINDS,
        *PRODUCER_KINDS,
        *TRANSACTION_KINDS,
        *DISK_KINDS,
        *RARE_GROUP_KINDS,
        *RARE_CLIENT_KINDS,
        *SECURITY_KINDS,
    )
}
