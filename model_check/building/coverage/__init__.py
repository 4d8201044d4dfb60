"""Counts the protocol code that a check runs, for ``raft-ref conform --coverage``.

A `meter` gives the command that starts a measured adapter, and afterwards writes one of the usual
`formats`. It reads raft-ref's own probes, or the counters of a language's tool: `llvm` for a Rust
library, and `jacoco` for a Java library. Adapters may crash or be killed, so each meter keeps its
counts in files while they run. `import_hook` puts probes into a Python adapter as it is loaded.

For ``--against``, `changes` finds the changed lines that have not run.
"""
