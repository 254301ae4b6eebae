"""The facts that a run can show. Each cause names those that it needs, and is given only if the run has them all."""

from enum import Enum


class Fact(Enum):
    """Something that the check has observed about a record. Its value is a clause of the line `Seen:`."""

    DELIVERED = "the record was delivered"
    UNDELIVERED = "the process that committed the record had not received it"
    DELIVERED_AGAIN = "it was delivered more than once"
    DELIVERED_AFTER_COMMIT = "it was delivered after its commit"
    EXIT_BETWEEN_DELIVERIES = "the program ended between two deliveries"
    PASSED_OVER = "the consumer went on at a later offset"
    NO_OFFSET = "the consumer started without a committed offset"
    OFFSETS_NOT_ASKED = "the consumer did not ask for its committed offsets"
    INPUT_ABORTED = "the record belongs to an aborted transaction"
    ACCEPTED = "the program accepted the request"

    ACKNOWLEDGED = "a broker acknowledged the result"
    UNACKNOWLEDGED = "no broker acknowledged the missing result"
    WITHOUT_ACKS = "the program sends with acks=0"
    WRITE_FAILED = "a write failed or had to wait"
    SEQUENCE_ERROR = "a broker refused the sequence number of the result"
    MISNUMBERED = "an idempotent write was stored twice, or acknowledged at the offset of another one"
    STORED_MORE_THAN_SENT = "the brokers stored one write twice"
    WRITTEN_AGAIN = "the program wrote the result more than once"
    STORED_LATER = "a result that was sent later was stored first"
    LISTED_AS_LOST = "the cluster lists the result as lost"
    IN_OWN_TOPIC = "the record is in a topic that the program reads"
    IN_OTHER_TOPIC = "the record is in a topic that the program does not read"
    SAVED = "the record is in the program's database"
    GONE_WITH_PROCESS = "the results end with the process"

    REFUSAL_COMMITTED = "a transaction was committed with a refused result"
    RESULT_UNCOMMITTED = "the transaction of the result was not committed"
    ABORTED_SINCE_DELIVERY = "the record was not delivered again after an aborted transaction"
    OFFSETS_OUTSIDE_TRANSACTION = "the results are in transactions, but the offsets are not"

    COMMITTED = "its offset was committed"
    UNCOMMITTED = "its offset was never committed"
    COMMITTED_AUTOMATICALLY = "the client committed by itself"
    OWN_OFFSET_COMMITTED = "the offset of the record itself was committed"
    LATER_RECORD_FINISHED = "a later record of the same commit has its result"
    EXIT_AFTER_COMMIT = "the program ended after that commit"
    SIGNALLED = "the program got SIGTERM"

    VALUES_DIFFER = "the values differ from those without faults"
    VALUES_HIGHER = "the numbers are higher than without faults"
    WORK_REPEATED = "a record was delivered again, or a write failed"
    WORK_INTERRUPTED = "the program ended, lost its partitions or had a failed write"

    LOOPING = "the record kept coming back, and nothing was committed"
    DROPPED_OUT = "the consumer dropped out of its group each time"
    STAYED_IN_GROUP = "the consumer stayed in its group"
