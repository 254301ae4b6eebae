"""All routes of the HTTP API."""

from typing import Any

from minikafka.broker.net.http.errors import UNAVAILABLE, HttpError
from minikafka.core.base.errors import ErrorCode
from minikafka.http import structs
from minikafka.http.coordinator_queries import GroupsBody, TransactionsBody
from minikafka.http.duplicate_causes import DuplicatesBody
from minikafka.http.feed import EventListener
from minikafka.http.openapi import describe_api
from minikafka.http.replica_structs import ReplicaRecordBody, ReplicaRecordQuery, ReplicasBody, ReplicasQuery
from minikafka.http.route import ApiRequest, Route
from minikafka.http.routes import (
    actions,
    admin_routes,
    fault_routes,
    partition_records,
    settings_routes,
    trace_routes,
    views,
)
from minikafka.http.routes.broker_fault_routes import FAULT_ROUTES, list_injectable_broker_faults
from minikafka.http.routes.duplicate_routes import DuplicatesQuery, get_duplicates
from minikafka.http.routes.loss_routes import LossesBody, LossesQuery, get_losses
from minikafka.http.routes.missed_routes import (
    MissedBody,
    MissedQuery,
    MissedTotalsBody,
    MissedTotalsQuery,
    get_missed,
    get_missed_totals,
)
from minikafka.http.routes.record_search import search_records
from minikafka.http.routes.replica_routes import get_replica_record, get_replicas
from minikafka.http.routes.summary_routes import SummaryBody, SummaryQuery, get_summary

_PARTITION = "/v1/topics/{topic}/partitions/{partition}/records"
_REPLICAS = "/v1/topics/{topic}/partitions/{partition}/replicas"


async def get_openapi(call: ApiRequest) -> dict[str, Any]:
    """Return the OpenAPI document."""
    return describe_api(call.server.routes)


async def get_events(call: ApiRequest) -> EventListener:
    """Return a listener; the server sends its events as they arrive."""
    await call.server.feed.refresh_state_unless_polling()
    if call.server.feed.has_max_listeners:
        message = "too many clients receive events; close some, or retry later"
        raise HttpError(UNAVAILABLE, ErrorCode.THROTTLING_QUOTA_EXCEEDED, message)
    given = call.given
    return call.server.feed.add_listener(
        offsets=given["offsets"], states=given["state"], replay_past_events=given["past"]
    )


_READING = (
    Route("GET", "/v1/cluster", "cluster", "Show the controller, the brokers, counts and the schema registry's URL.",
          views.get_cluster, views.ClusterBody),
    Route("GET", "/v1/summary", "summary", "Describe the cluster in a few lines, with the likely causes of a failure.",
          get_summary, SummaryBody, query=SummaryQuery),
    Route("GET", "/v1/brokers", "brokers", "List the brokers.", views.get_brokers,
          views.BrokersBody),
    Route("GET", "/v1/brokers/{broker}", "broker", "Show one broker.", views.get_broker,
          views.BrokerBody, errors=(404,)),
    Route("GET", "/v1/topics", "topics", "List the topics.", views.get_topics, views.TopicsBody,
          query=views.TopicsQuery),
    Route("GET", "/v1/topics/{topic}", "topic", "Show a topic, its partitions and replicas.",
          views.get_topic, views.TopicBody, errors=(404,)),
    Route("GET", _REPLICAS, "replicas", "Show the log of each replica, also of brokers that are down.",
          get_replicas, ReplicasBody, query=ReplicasQuery, errors=(404,)),
    Route("GET", f"{_REPLICAS}/{{broker}}/record", "replica_record",
          "Show a record of one replica, even if it is not committed.",
          get_replica_record, ReplicaRecordBody, query=ReplicaRecordQuery, errors=(404,)),
    Route("GET", "/v1/losses", "losses", "List the acknowledged records that are lost, and why.",
          get_losses, LossesBody, query=LossesQuery, errors=(404,)),
    Route("GET", "/v1/duplicates", "duplicates", "List the records that a topic has twice, and why.",
          get_duplicates, DuplicatesBody, query=DuplicatesQuery, errors=(404,), seconds=None),
    Route("GET", "/v1/groups", "groups", "List all groups with members, offsets and lag.",
          views.get_groups, GroupsBody),
    Route("GET", "/v1/groups/missed", "missed_records", "List the records that a group has missed, and why.",
          get_missed, MissedBody, query=MissedQuery, errors=(404,)),
    Route("GET", "/v1/groups/missed-totals", "missed_totals", "Count the records that each group has missed.",
          get_missed_totals, MissedTotalsBody, query=MissedTotalsQuery),
    Route("GET", "/v1/transactions", "transactions", "List transactional ids with their state.",
          views.get_transactions, TransactionsBody),
    Route("GET", "/v1/faults", "faults", "List the request faults.",
          fault_routes.list_faults, fault_routes.FaultsBody),
    Route("GET", "/v1/requests", "requests", "List the most recent client requests, newest last.",
          fault_routes.list_requests, structs.RequestsBody, query=structs.RequestsQuery, errors=(404, 409)),
    Route("GET", "/v1/events", "events", "Receive changes as server-sent events. The first is "
          "hello, with the current state; then state, leader, isr, replicas, watermark or offsets, "
          "broker, controller, quorum, topic_created, topic_deleted, partition, heal, fault, "
          "injection, rule, truncation, loss, retention, producer, order, commit, rebalance, transaction, expiry "
          "and race.",
          get_events, kind="events", query=structs.EventsQuery),
    Route("GET", "/v1/openapi.json", "openapi", "Get this OpenAPI document.", get_openapi),
    Route("GET", "/metrics", "metrics", "Get metrics for Prometheus.", views.get_metrics,
          kind="text"),
)  # fmt: skip

_CHANGING = (
    Route("POST", "/v1/topics", "create_topic", "Create a topic, and wait for its leaders.",
          actions.create_topic, views.TopicBody, status=201, body=structs.NewTopicBody,
          errors=(409, 504), seconds=None),
    Route("DELETE", "/v1/topics/{topic}", "delete_topic", "Delete a topic and its records.",
          actions.delete_topic, structs.DoneBody, errors=(404, 504), seconds=None),
    *FAULT_ROUTES,
    Route("POST", "/v1/clock/advance", "advance_clock",
          "Advance the brokers' clocks, and wait for the work that becomes due.",
          actions.advance_clock, structs.DoneBody, body=structs.AdvanceBody, seconds=None),
    Route("POST", "/v1/faults", "add_fault", "Make client requests fail, wait or get lost.",
          fault_routes.add_fault, fault_routes.FaultBody, status=201, body=fault_routes.NewFaultBody,
          errors=(404,)),
    Route("DELETE", "/v1/faults", "remove_faults", "Remove all request faults.",
          fault_routes.remove_faults, structs.DoneBody),
    Route("DELETE", "/v1/faults/{fault}", "remove_fault", "Remove one request fault.",
          fault_routes.remove_fault, structs.DoneBody, errors=(404,)),
    Route("POST", "/v1/snapshots", "take_snapshot", "Save the state of the cluster in memory.",
          actions.take_snapshot, structs.SnapshotBody, status=201, errors=(409,),
          seconds=None),
    Route("POST", "/v1/snapshots/{id}/restore", "restore_snapshot",
          "Return the cluster to a saved state. Only that state's registry faults remain.",
          actions.restore_snapshot, structs.DoneBody, query=structs.RestoreQuery,
          errors=(404, 409, 504), seconds=None),
)  # fmt: skip

_RECORDS = (
    Route("POST", "/v1/producers", "init_producer", "Get a new id for an idempotent producer.",
          partition_records.init_producer, structs.ProducerBody),
    Route("POST", _PARTITION, "produce", "Append records as one batch.",
          partition_records.append_records, structs.AppendedBody, body=structs.NewRecordsBody,
          errors=(404, 409, 504), seconds=None),
    Route("GET", _PARTITION, "fetch", "Fetch records from an offset on, and wait for new ones.",
          partition_records.read_records, structs.FetchedBody,
          query=structs.FetchQuery, errors=(404, 504), seconds=None),
)  # fmt: skip

_DATA = (
    Route("POST", "/v1/topics/{topic}/records", "produce_record",
          "Append one record, optionally encoded with schemas.", partition_records.append_record,
          structs.PlacedBody, body=structs.SingleRecordBody, errors=(404, 409, 504),
          seconds=None),
    Route("GET", "/v1/trace", "trace", "Tell what has happened to each record that contains a text.",
          trace_routes.get_trace, trace_routes.TraceBody, query=trace_routes.TraceQuery, errors=(404,), seconds=None),
    Route("GET", "/v1/trace/progress", "trace_progress", "Show how far a running trace has got.",
          trace_routes.get_trace_progress, trace_routes.TraceProgressBody, query=trace_routes.TraceQuery),
    Route("GET", "/v1/topics/{topic}/partitions/{partition}/history", "record_history",
          "Tell what has happened to the record at an offset.", trace_routes.get_record_history,
          trace_routes.HistoryBody, query=trace_routes.HistoryQuery, errors=(404,)),
    Route("POST", "/v1/topics/{topic}/search", "search",
          "Read or search the records of all partitions, one slice for each request.",
          search_records, structs.FoundBody, body=structs.SearchBody, errors=(404, 409)),
    Route("POST", "/v1/groups/reset-offsets", "reset_offsets",
          "Reset the offsets of a group without members.", admin_routes.reset_offsets,
          structs.MovedOffsetsBody, body=structs.OffsetResetBody, errors=(404, 409)),
    Route("POST", "/v1/groups/delete", "delete_group",
          "Delete a group without members, and its offsets.", admin_routes.delete_group,
          structs.DoneBody, body=structs.GroupNameBody, errors=(404, 409)),
    Route("DELETE", "/v1/topics/{topic}/records", "empty_topic",
          "Delete all records of a topic, and keep the topic.", admin_routes.delete_all_records,
          structs.DoneBody, errors=(404, 504)),
    Route("POST", "/v1/topics/{topic}/partitions", "add_partitions",
          "Add partitions to a topic.", admin_routes.add_partitions, structs.DoneBody,
          body=structs.PartitionCountBody, errors=(404, 504)),
    Route("GET", "/v1/groups/lag", "lag", "Show the lag of each group in the last ten minutes.",
          views.get_lag_history, structs.LagBody),
    *(
        route
        for kind in ("topic", "broker")
        for route in (
            Route("GET", f"/v1/{kind}s/{{{kind}}}/configs", f"{kind}_configs",
                  f"List all configs of a {kind}.", settings_routes.get_configs,
                  structs.ConfigsBody, errors=(404,)),
            Route("POST", f"/v1/{kind}s/{{{kind}}}/configs", f"change_{kind}_configs",
                  f"Set or remove configs of a {kind}.", settings_routes.change_configs,
                  structs.ConfigsBody, body=structs.NewConfigsBody, errors=(404,)),
        )
    ),
    Route("GET", "/v1/acls", "acls", "List the ACLs.", settings_routes.get_acls,
          structs.AclsBody),
    Route("GET", "/v1/subjects", "subjects", "List the subjects of the schema registry.",
          settings_routes.get_subjects, structs.SubjectsBody),
    Route("GET", "/v1/schema", "schema", "Show a version of a subject.", settings_routes.get_schema,
          structs.SchemaBody, query=structs.SchemaQuery, errors=(404,)),
    Route("GET", "/v1/broker-faults", "broker_faults", "List the faults that a broker can have.",
          list_injectable_broker_faults, structs.BrokerActionsBody),
)  # fmt: skip

ROUTES = (*_READING, *_CHANGING, *_RECORDS, *_DATA)
"""All routes, in the order of the OpenAPI document."""
