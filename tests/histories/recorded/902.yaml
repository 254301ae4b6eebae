seed: 902
cluster: separate
client: aiokafka
transactions: false
replicas: AB
coordinators: CAB
topic_config:
  min.insync.replicas: '1'
  unclean.leader.election.enable: 'false'
steps:
- do: start
  seconds: 2
  changes:
    result: started
    serving: ABC
    orders-0: leader=A epoch=0 replicas=AB isr=AB
    orders-1: leader=B epoch=0 replicas=BA isr=AB
    quiet-0: leader=A epoch=0 replicas=AB isr=AB
    __consumer_offsets-0: leader=C epoch=0 replicas=CAB isr=ABC
    __transaction_state-0: leader=C epoch=0 replicas=CAB isr=ABC
    Produce orders-0: NONE at A; NOT_LEADER_OR_FOLLOWER at BC
    Fetch quiet-0: 3 at AB; NOT_LEADER_OR_FOLLOWER at C
    ListOffsets quiet-0: 3 at A; NOT_LEADER_OR_FOLLOWER at BC
    OffsetFetch: NOT_COORDINATOR at AB; NONE at C
- do: stop follower
  seconds: 5
  changes:
    result: stopped B
    serving: AC
    orders-0: leader=A epoch=0 replicas=AB isr=A
    orders-1: leader=A epoch=1 replicas=BA isr=A
    quiet-0: leader=A epoch=0 replicas=AB isr=A
    __consumer_offsets-0: leader=C epoch=0 replicas=CAB isr=AC
    __transaction_state-0: leader=C epoch=0 replicas=CAB isr=AC
    Produce orders-0: NONE at A; NOT_LEADER_OR_FOLLOWER at C
    Fetch quiet-0: 3 at A; NOT_LEADER_OR_FOLLOWER at C
    ListOffsets quiet-0: 3 at A; NOT_LEADER_OR_FOLLOWER at C
    OffsetFetch: NOT_COORDINATOR at A; NONE at C
- do: kill leader
  seconds: 6
  changes:
    result: killed A
    serving: C
    orders-0: leader=none epoch=1 replicas=AB elr=A
    orders-1: leader=none epoch=2 replicas=BA elr=A
    quiet-0: leader=none epoch=1 replicas=AB elr=A
    __consumer_offsets-0: leader=C epoch=0 replicas=CAB isr=C
    __transaction_state-0: leader=C epoch=0 replicas=CAB isr=C elr=A
    Produce orders-0: NOT_LEADER_OR_FOLLOWER
    Fetch quiet-0: NOT_LEADER_OR_FOLLOWER
    ListOffsets quiet-0: NOT_LEADER_OR_FOLLOWER
    OffsetFetch: NONE
- do: restart first
  seconds: 9
  boot_s: [3.7]
  changes:
    result: restarted B
    serving: BC
    __consumer_offsets-0: leader=C epoch=0 replicas=CAB isr=BC
    __transaction_state-0: leader=C epoch=0 replicas=CAB isr=BC
    Fetch quiet-0: 3 at B; NOT_LEADER_OR_FOLLOWER at C
    OffsetFetch: NOT_COORDINATOR at B; NONE at C
- do: config unclean.leader.election.enable=true
  seconds: 6
  changes:
    result: NONE for unclean.leader.election.enable=true
- do: restart first
  seconds: 9
  boot_s: [2.8]
  changes:
    result: restarted A
    serving: ABC
    orders-0: leader=B epoch=2 replicas=AB isr=AB
    orders-1: leader=B epoch=3 replicas=BA isr=AB
    quiet-0: leader=B epoch=2 replicas=AB isr=AB
    __consumer_offsets-0: leader=C epoch=0 replicas=CAB isr=ABC
    __transaction_state-0: leader=C epoch=0 replicas=CAB isr=ABC
    Produce orders-0: NOT_LEADER_OR_FOLLOWER at AC; NONE at B
    Fetch quiet-0: 3 at AB; NOT_LEADER_OR_FOLLOWER at C
    ListOffsets quiet-0: NOT_LEADER_OR_FOLLOWER at AC; 3 at B
    OffsetFetch: NOT_COORDINATOR at AB; NONE at C
totals:
  unacknowledged: [0]
  lost: [230]
  duplicated: [0]
  reordered: [0]
  unread: [0]
  write_pause_s: [28.2]
  read_pause_s: [28.2]
