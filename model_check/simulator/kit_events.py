"""The names of the extra events and settings that adapters made with `raft_ref.aio` declare.

Such an adapter offers faults beyond Raft's own events, such as a jump of the clock. A random run
treats them all alike. But a scripted run must cause a particular one, and the fault-free end of a
run must wait out its effects, so these look for it by its name.
"""

CLOCK_JUMP = "raft.clock_jump"
"""With the argument 0, a server's wall clock steps far back."""
DEAD_CONNECTIONS = "raft.dead_connections"
"""The connections that a server has opened swallow all data, while new ones work."""
LONG_WAIT = "raft.long_wait"
"""Time passes at a server, for the timeouts that end the effects of those two faults."""
CLIENT_WAIT = "raft.client_wait"
"""Time passes at a server, for a client that waits before it tries again."""
LARGE_COMMAND = "raft.large_command"
COMPARE_AND_SET = "raft.compare_and_set"
"""These two events are like a command."""
POWER_LOSS = "PowerLoss"
"""A restart that loses unsynced writes; with a greater argument, more of them."""
SNAPSHOT_THRESHOLD = "raft.snapshot_threshold"
"""The option of a setting that counts the applied entries between a server's snapshots."""
DIRECTORY_ORDER = "raft.directory_order"
SHORT_READS = "raft.short_reads"
SEND_BUFFER = "raft.send_buffer"
"""These three are the options of the settings for what Linux leaves open."""
