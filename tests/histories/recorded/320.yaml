seed: 320
cluster: separate
client: java
transactions: false
replicas: BC
coordinators: BCA
topic_config:
  min.insync.replicas: '1'
  unclean.leader.election.enable: 'true'
steps:
- do: start
  seconds: 2
  changes:
    result: started
    serving: ABC
    orders-0: leader=B epoch=0 replicas=BC isr=BC
    orders-1: leader=C epoch=0 replicas=CB isr=BC
    quiet-0: leader=B epoch=0 replicas=BC isr=BC
    __consumer_offsets-0: leader=B epoch=0 replicas=BCA isr=ABC
    __transaction_state-0: leader=B epoch=0 replicas=BCA isr=ABC
    Produce orders-0: NOT_LEADER_OR_FOLLOWER at AC; NONE at B
    Fetch quiet-0: NOT_LEADER_OR_FOLLOWER at A; 3 at BC
    ListOffsets quiet-0: NOT_LEADER_OR_FOLLOWER at AC; 3 at B
    OffsetFetch: NOT_COORDINATOR at AC; NONE at B
- do: stop follower
  seconds: 5
  changes:
    result: stopped C
    serving: AB
    orders-0: leader=B epoch=0 replicas=BC isr=B
    orders-1: leader=B epoch=1 replicas=CB isr=B
    quiet-0: leader=B epoch=0 replicas=BC isr=B
    __consumer_offsets-0: leader=B epoch=0 replicas=BCA isr=AB
    __transaction_state-0: leader=B epoch=0 replicas=BCA isr=AB
    Produce orders-0: NOT_LEADER_OR_FOLLOWER at A; NONE at B
    Fetch quiet-0: NOT_LEADER_OR_FOLLOWER at A; 3 at B
    ListOffsets quiet-0: NOT_LEADER_OR_FOLLOWER at A; 3 at B
    OffsetFetch: NOT_COORDINATOR at A; NONE at B
- do: stop leader
  seconds: 5
  changes:
    result: stopped B
    serving: A
    orders-0: leader=none epoch=1 replicas=BC elr=B
    orders-1: leader=none epoch=2 replicas=CB elr=B
    quiet-0: leader=none epoch=1 replicas=BC elr=B
    __consumer_offsets-0: leader=A epoch=1 replicas=BCA isr=A
    __transaction_state-0: leader=A epoch=1 replicas=BCA isr=A elr=B
    Produce orders-0: NOT_LEADER_OR_FOLLOWER
    Fetch quiet-0: NOT_LEADER_OR_FOLLOWER
    ListOffsets quiet-0: NOT_LEADER_OR_FOLLOWER
    OffsetFetch: NONE
- do: restart first
  seconds: 9
  boot_s: [0.9, 1.2, 1.5]
  changes:
    result: restarted C
    serving: AC
    orders-0: leader=C epoch=2 replicas=BC isr=C
    orders-1: leader=C epoch=3 replicas=CB isr=C
    quiet-0: leader=C epoch=2 replicas=BC isr=C
    __consumer_offsets-0: leader=A epoch=1 replicas=BCA isr=AC
    __transaction_state-0: leader=A epoch=1 replicas=BCA isr=AC
    Produce orders-0: NOT_LEADER_OR_FOLLOWER at A; NONE at C
    Fetch quiet-0: NOT_LEADER_OR_FOLLOWER at A; 3 at C
    ListOffsets quiet-0: NOT_LEADER_OR_FOLLOWER at A; 3 at C
    OffsetFetch: NONE at A; NOT_COORDINATOR at C
- do: restart last
  seconds: 9
  boot_s: [1.1, 1.3, 1.5]
  changes:
    result: restarted B
    serving: ABC
    orders-0: leader=C epoch=2 replicas=BC isr=BC
    orders-1: leader=C epoch=3 replicas=CB isr=BC
    quiet-0: leader=C epoch=2 replicas=BC isr=BC
    __consumer_offsets-0: leader=A epoch=1 replicas=BCA isr=ABC
    __transaction_state-0: leader=A epoch=1 replicas=BCA isr=ABC
    Produce orders-0: NOT_LEADER_OR_FOLLOWER at AB; NONE at C
    Fetch quiet-0: NOT_LEADER_OR_FOLLOWER at A; 3 at BC
    ListOffsets quiet-0: NOT_LEADER_OR_FOLLOWER at AB; 3 at C
    OffsetFetch: NONE at A; NOT_COORDINATOR at BC
totals:
  unacknowledged: [0, 0, 0]
  stored_unacknowledged: [0, 0, 0]
  lost: [238, 239, 237]
  duplicated: [0, 0, 0]
  reordered: [0, 0, 0]
  unread: [0, 0, 0]
  reread: [0, 0, 0]
  aborted_read: [0, 0, 0]
  write_pause_s: [8.6, 8.8, 9.4]
  read_pause_s: [8.7, 8.8, 9.4]
