"""ListTransactions (api key 66).

Behaviour
    Returns the transactional ids that this broker coordinates, filtered by states, producer ids
    and duration. The response lists unknown states of the filter; if the filter has no known
    state, no transaction matches.

Versions
    0   KIP-664
    1   a duration (KIP-994)
    2   an RE2 expression for transactional ids (KIP-1152)
"""

from collections.abc import Callable

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.regex.machine import RegexError
from minikafka.core.groups.re2 import compile_regex
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.transactions.metadata import TransactionState
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ListTransactionsRequest

_STATES = {state.wire_name: state for state in TransactionState}


@api_handler(ApiKey.LIST_TRANSACTIONS, on_error=error_code_response)
def handle_list_transactions(request: ListTransactionsRequest, context: RequestContext) -> Shape:
    """Return the transactional ids that match the filters."""
    names = request.state_filters
    states = [_STATES[name] for name in names if name in _STATES] if names else None
    duration_ms = field_or_default(request, "duration_filter", -1)
    pattern = field_or_default(request, "transactional_id_pattern", None)
    matches = _compile_id_pattern(pattern) if pattern else None
    timestamp_ms = context.broker.clock.wall_ms()
    listed = [
        *coordinator.run_read_operation(
            lambda machine: machine.list_transactions(request.producer_id_filters, states, duration_ms, timestamp_ms)
        )
        for coordinator in context.broker.transactions.all_runners()
    ]
    return {
        "error_code": ErrorCode.NONE,
        "unknown_state_filters": [name for name in names if name not in _STATES],
        "transaction_states": [
            {
                "transactional_id": transaction.transactional_id,
                "producer_id": transaction.producer_id,
                "transaction_state": transaction.state,
            }
            for transaction in listed
            if (matches is None or matches(transaction.transactional_id))
            and context.is_authorized(Operation.DESCRIBE, ResourceType.TRANSACTIONAL_ID, transaction.transactional_id)
        ],
    }


def _compile_id_pattern(pattern: str) -> Callable[[str], bool]:
    try:
        return compile_regex(pattern).matches
    except RegexError as error:
        raise KafkaError(ErrorCode.INVALID_REGULAR_EXPRESSION, str(error)) from error
