"""Many runs of `raft-ref maelstrom`."""
