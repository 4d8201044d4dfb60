"""The effects of a live server: asyncio, TCP, TLS, SQLite, and the server as a process.

**Who calls whom.** `server_process.serve` runs one server as a process: it configures logs and
signals, and runs a `LiveNode` in an event loop. The node runs the loop that
`raft_ref.cluster.server` describes. Only the disk is waited for outside the event loop, in
threads: by `storage_thread`, and by the jobs of `snapshot_files`.

**The way of a command.** `client_connection` parses it and hands it to the node, which queues it.
If the server forwards it to the leader, the frame leaves through `peer_sender`. The leader's
`peer_listener` decodes and validates it, and hands it to its node. When the command has been
applied, the reply returns the same way.

**What others can do to a server.** Four rules hold for everything that arrives:

1. A length is checked before anything of that length is allocated or read: see `resp_parser`,
   `wire` and `handshake`.
2. Nobody waits for a client or a server that does not read. The server stops reading from such a
   client, and disconnects it later (`client_connection`). It drops the oldest frames for such a
   server (`outbox`).
3. Everything that others can occupy is bounded: connections, requests, memory and time. The limits
   are constants at the beginning of each module; those for clients are settings (`limits`). The
   exceptions are the store, and the trace if there is one.
4. Raft messages have priority over requests in all queues, so load does not cause elections.

Members of a cluster trust each other, as Raft requires: one that violates the algorithm can keep
the others from making progress.

================  =================================================================================
`server_process`  runs one server as a process
`settings`        its settings, a TOML file; `limits`: those for clients
`node`            the loop of a live server; `startup`: its start; `reporting`: what it logs
`slow_disk`       keeps a leader in office while a write is slow
`open_requests`   the requests of clients that wait, with their limits
`acquaintances`   notices members that have lost data
`admin`           an operator's client; `admin_protocol`; `operator_desk`: the server's side
`snapshot_files`  the files of snapshots, and the threads that work on them
`client_port`     accepts clients; `client_connection`: serves one
`resp`            the Redis protocol without sockets; `resp_parser`: parses commands
`transport`       connects the servers; `peer_sender`, `peer_listener`: the two ends
`handshake`       authenticates servers, by a `secret`, certificates (`tls`) or both
`wire`            encodes and decodes frames; `frame_checks`: validates them; `frame_reader`
`sqlite`          stores the persistent state; `rows`: its tables; `storage_errors`
`inspection`      verifies the database before it is used, with `wal_check` and the `watermark`
`migrations`      upgrades older databases; `settings_migration`: older settings files
`trace_file`      writes the trace
`logs`            writes logs as lines of JSON
`metrics`         counts and measures; `metrics_server`: answers Prometheus
`local_cluster`   runs a cluster on this machine; `local_settings`; `loopback`: ports
`client`          small clients; `session`: one that retries safely; `load`: measures throughput
`durable`         syncs files and directories; `sockets`: optional settings of TCP
================  =================================================================================
"""
