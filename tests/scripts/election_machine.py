"""The replicas of one partition and its controller, for golden scripts.

The commands are partition, append, fetch and status, as in `ReplicationMachine`, and these:

    fence b1              the broker's session ends
    unfence b1            it returns with its whole log
    register b1 keeps=2   it returns after an unclean shutdown, with that many records
    rejoin b1             the leader adds it to the ISR
"""

from uuid import UUID

from msgspec import structs

from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.core.metadata.leadership import change_partition, is_unclean_election
from tests.scripts.replication_machine import ReplicationMachine
from tests.support.golden import Command

_DECIDED = ("leader", "leader_epoch", "partition_epoch", "isr", "elr", "last_known_elr")


class ElectionMachine(ReplicationMachine):
    """Lets the controller's own rules choose each leader."""

    def _partition(self, command: Command) -> list[str]:
        lines = super()._partition(command)
        self.state = PartitionImage(command.number("leader"), 0, 0, self.replicas, self.replicas)
        self.alive = set(self.replicas)
        self.min_isr = command.number("min_isr", 1)
        self.allows_unclean = command.options.get("unclean") == "true"
        return lines

    def _fence(self, command: Command) -> list[str]:
        self.alive.remove(command.broker())
        return self._decide(tuple(replica for replica in self.state.isr if replica in self.alive))

    def _unfence(self, command: Command) -> list[str]:
        self.alive.add(command.broker())
        return self._decide(self.state.isr)

    def _register(self, command: Command) -> list[str]:
        self.logs[command.broker()].truncate_to(command.number("keeps"))
        return self._decide(self.state.isr, (command.broker(),)) + self._unfence(command)

    def _rejoin(self, command: Command) -> list[str]:
        change = self.leaders[self.state.leader].isr_change_to_request(self.now_ms)
        assert command.broker() in change.isr
        return self._decide(change.isr)

    def _decide(self, isr: tuple[int, ...], unclean_shutdown: tuple[int, ...] = ()) -> list[str]:
        old = self.state
        record = change_partition(
            UUID(int=1),
            0,
            old,
            isr,
            self.alive.__contains__,
            min_isr=self.min_isr,
            unclean=self.allows_unclean,
            unclean_shutdown=unclean_shutdown,
        )
        if record is None:
            return ["controller: no change"]
        new = self.state = structs.replace(old, **{name: getattr(record, name) for name in _DECIDED})
        lines = [_describe(new) + (" (unclean)" if is_unclean_election(old, new.leader) else "")]
        if new.leader != old.leader:
            self.leaders.clear()
            if new.has_leader:
                lines += self._lead(new.leader, new.leader_epoch, new.isr, new.partition_epoch)
        elif new.has_leader:
            before = self.logs[new.leader].high_watermark
            self.leaders[new.leader].on_partition_changed(new.isr, new.partition_epoch, self.now_ms)
            lines += self._moved(new.leader, before)
        return lines


def _describe(state: PartitionImage) -> str:
    lists = {"isr": state.isr, "elr": state.elr, "last_leader": state.last_known_elr}
    words = [f"{name}={','.join(map(str, ids))}" for name, ids in lists.items() if ids]
    return " ".join(["controller:", f"leader={state.leader if state.has_leader else 'none'}", *words])
