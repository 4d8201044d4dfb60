"""The proof that a user's Raft in Python obeys the rules: ``raft-ref prove -- python adapter.py``.

- `result` has what the proof returns.
"""
