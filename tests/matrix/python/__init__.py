"""The Python half of the matrix: one key-value Raft, `kvraft`, in a stepped and an asyncio host."""
