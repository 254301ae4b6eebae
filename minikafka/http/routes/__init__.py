"""The routes of the HTTP API. `route_table.py` lists all of them, and the other modules have their handlers.

state                views.py, replica_routes.py, loss_routes.py, missed_routes.py, duplicate_routes.py,
                     summary_routes.py
records              partition_records.py, record_search.py, trace_routes.py
changes              actions.py, admin_routes.py, settings_routes.py
faults and waits     broker_fault_routes.py, fault_routes.py
"""
