"""A cluster that runs: the pure core with a clock, a network, a disk and clients.

================  =================================================================================
`server/`         one server, without effects: inputs go in, effects come out
`io/`             what carries them out live: asyncio, TCP, SQLite; a server as a process
`simulation/`     the same servers under a simulated clock, network and disk
`torture/`        faults injected into a live cluster on one machine
`history`         the operations of clients, as they are checked afterwards
`workload`        the commands that test clients send
================  =================================================================================

A client may send its command to any server. The server appends it to its log if it is the leader,
and otherwise forwards it to the leader. The client gets its reply when the command has been
applied, which is after it was committed. Any server answers a read, once the leader has confirmed
that the server's store is up to date, so reads are linearizable. If the leader is lost during a
write, the client is told that the outcome is unknown; in a session, it can retry safely.

Limitations: the whole store is in memory, and the traffic of clients is not encrypted.

No module of the core imports this package, or uses clocks, sockets or disks. "The
dissertation" is D. Ongaro, "Consensus: Bridging Theory and Practice", 2014.
"""
