"""The custom events of the Python kit that scenes and healing phases cause by name."""

CLOCK_JUMP = "raft.clock_jump"
"""With the argument 0, a server's wall clock steps far back."""
DEAD_CONNECTIONS = "raft.dead_connections"
"""The connections that a server has opened swallow all data, while new ones work."""
LONG_WAIT = "raft.long_wait"
"""Time passes at a server, for the timeouts that end the effects of those two faults."""
CLIENT_WAIT = "raft.client_wait"
"""Time passes at a server, for a client that waits before it tries again."""
COMMANDS = {"raft.large_command": "large commands", "raft.compare_and_set": "compare-and-set"}
"""The events that are like a command, each with the name of its scene."""
