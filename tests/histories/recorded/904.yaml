seed: 904
cluster: separate
client: aiokafka
transactions: false
replicas: AB
coordinators: AB
topic_config:
  min.insync.replicas: '1'
offsets_config:
  min.insync.replicas: '2'
  unclean.leader.election.enable: 'true'
steps:
- do: start
  seconds: 2
  changes:
    result: started
    serving: ABC
    orders-0: leader=A epoch=0 replicas=AB isr=AB
    orders-1: leader=B epoch=0 replicas=BA isr=AB
    quiet-0: leader=A epoch=0 replicas=AB isr=AB
    __consumer_offsets-0: leader=A epoch=0 replicas=AB isr=AB
    __transaction_state-0: leader=A epoch=0 replicas=AB isr=AB
    Produce orders-0: NONE at A; NOT_LEADER_OR_FOLLOWER at BC
    Fetch quiet-0: 3 at AB; NOT_LEADER_OR_FOLLOWER at C
    ListOffsets quiet-0: 3 at A; NOT_LEADER_OR_FOLLOWER at BC
    OffsetFetch: NONE at A; NOT_COORDINATOR at BC
- do: cut leader follower
  seconds: 8
  changes:
    result: cut A-B
    orders-0: leader=A epoch=0 replicas=AB isr=A
    orders-1: leader=B epoch=0 replicas=BA isr=B
    __consumer_offsets-0: leader=A epoch=0 replicas=AB isr=A elr=B
- do: stop follower
  seconds: 5
  changes:
    result: stopped B
    serving: AC
    orders-1: leader=none epoch=1 replicas=BA elr=B
    quiet-0: leader=A epoch=0 replicas=AB isr=A
    __transaction_state-0: leader=A epoch=0 replicas=AB isr=A elr=B
    Produce orders-0: NONE at A; NOT_LEADER_OR_FOLLOWER at C
    Fetch quiet-0: 3 at A; NOT_LEADER_OR_FOLLOWER at C
    ListOffsets quiet-0: 3 at A; NOT_LEADER_OR_FOLLOWER at C
    OffsetFetch: NONE at A; NOT_COORDINATOR at C
- do: bounce leader
  seconds: 11
  boot_s: [3.9]
  changes:
    result: killed and restarted A
    orders-0: leader=A epoch=2 replicas=AB isr=A
    quiet-0: leader=A epoch=2 replicas=AB isr=A
    __consumer_offsets-0: leader=A epoch=2 replicas=AB isr=A
    __transaction_state-0: leader=none epoch=1 replicas=AB elr=B
- do: heal links
  seconds: 2
  changes:
    result: healed
- do: restart last
  seconds: 10
  boot_s: [3.9]
  changes:
    result: restarted B
    serving: ABC
    orders-0: leader=A epoch=2 replicas=AB isr=AB
    orders-1: leader=B epoch=2 replicas=BA isr=AB
    quiet-0: leader=A epoch=2 replicas=AB isr=AB
    __consumer_offsets-0: leader=A epoch=2 replicas=AB isr=AB
    __transaction_state-0: leader=B epoch=2 replicas=AB isr=AB
    Produce orders-0: NONE at A; NOT_LEADER_OR_FOLLOWER at BC
    Fetch quiet-0: 3 at AB; NOT_LEADER_OR_FOLLOWER at C
    ListOffsets quiet-0: 3 at A; NOT_LEADER_OR_FOLLOWER at BC
    OffsetFetch: NONE at A; NOT_COORDINATOR at BC
totals:
  unacknowledged: [0]
  lost: [0]
  duplicated: [0]
  reordered: [0]
  unread: [0]
  write_pause_s: [28.0]
  read_pause_s: [28.2]
