"""Connections between brokers and from clients: listener, channels, links; only frames.

Where to find the code
----------------------

Start with `connection.py` for a client, and with `channel.py` for another broker.

    listening           socket_server.py, listening.py, recent_ports.py, balanced_port.py,
                        descriptors.py, forks.py
    a connection        connection.py, socket_writer.py, frame_memory.py, idle_watch.py,
                        connection_log.py
    between brokers     network.py, channel.py, tcp_channel.py
    faults of links     links.py, client_link.py
    steps and timers    turns.py, steady_time.py, movable_timers.py
    other protocols     tls/, http/
"""
