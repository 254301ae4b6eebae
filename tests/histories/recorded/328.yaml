seed: 328
cluster: separate
client: confluent-kafka
transactions: false
producer_config:
  request.timeout.ms: 3000
  enable.idempotence: false
  delivery.timeout.ms: 4000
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
- do: block requests leader
  seconds: 6
  changes:
    result: blocked requests at B
- do: reassign without-leader
  seconds: 4
  changes:
    result: NONE for a move to CA
    orders-0: leader=C epoch=1 replicas=CA isr=AC
    quiet-0: leader=C epoch=1 replicas=CA isr=AC
    Produce orders-0: NOT_LEADER_OR_FOLLOWER at AB; NONE at C
    Fetch quiet-0: 3 at AC; NOT_LEADER_OR_FOLLOWER at B
    ListOffsets quiet-0: NOT_LEADER_OR_FOLLOWER at AB; 3 at C
- do: reassign without-leader
  seconds: 4
  changes:
    result: NONE for a move to AB
    orders-0: leader=A epoch=2 replicas=AB isr=AB
    quiet-0: leader=A epoch=2 replicas=AB isr=AB
    Produce orders-0: NONE at A; NOT_LEADER_OR_FOLLOWER at BC
    Fetch quiet-0: 3 at AB; NOT_LEADER_OR_FOLLOWER at C
    ListOffsets quiet-0: 3 at A; NOT_LEADER_OR_FOLLOWER at BC
- do: reassign without-leader
  seconds: 4
  changes:
    result: NONE for a move to BC
    orders-0: leader=B epoch=3 replicas=BC isr=BC
    quiet-0: leader=B epoch=3 replicas=BC isr=BC
    Produce orders-0: NOT_LEADER_OR_FOLLOWER at AC; NONE at B
    Fetch quiet-0: NOT_LEADER_OR_FOLLOWER at A; 3 at BC
    ListOffsets quiet-0: NOT_LEADER_OR_FOLLOWER at AC; 3 at B
- do: heal links
  seconds: 6
  changes:
    result: healed
totals:
  unacknowledged: [134, 134, 134, 134, 134, 134]
  stored_unacknowledged: [2, 2, 2, 2, 2, 2]
  lost: [0, 0, 0, 0, 0, 0]
  duplicated: [0, 0, 0, 0, 0, 0]
  reordered: [2, 2, 2, 2, 2, 2]
  unread: [0, 0, 0, 0, 0, 0]
  reread: [0, 0, 0, 0, 0, 0]
  aborted_read: [0, 0, 0, 0, 0, 0]
  write_pause_s: [9.8, 9.8, 9.8, 9.8, 9.8, 9.8]
  read_pause_s: [9.8, 9.8, 9.8, 9.8, 9.8, 9.8]
