"""Checks a Raft in Python from a test: `assert_conforms` and `assert_proved`.

The test's process imports nothing of the checker, and never runs the Raft:

- `conformance` runs ``raft-ref conform`` or ``raft-ref prove``;
- `classes` turns a class into the command of an adapter;
- `raft_ref.entry.class_adapter` is that command.
"""

from raft_ref.testing.conformance import assert_conforms, assert_proved

__all__ = ["assert_conforms", "assert_proved"]
