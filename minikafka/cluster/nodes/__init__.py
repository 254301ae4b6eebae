"""One running broker, and the machine that it runs on.

A `Node` is a broker with its listeners. It gets its network, storage and clock from a `Hosting`.
`LocalHosting` uses the sockets of this process and keeps the logs in memory. `FileHosting` keeps
them in a `DataDirectory` for each broker, through `FileStorage`. A `RetentionNote` keeps a folder's
retention in force from one start to the next.
"""
