"""Measures which of a library's code a check runs, for ``raft-ref conform --coverage``.

A `meter` gives the command that starts a measured adapter, and afterwards writes the language's
usual format: `go` a cover profile, `llvm` LCOV for Rust, and `jacoco` XML for Java. A user's own
`project` is measured by its probes. Adapters may crash or be killed, so each meter keeps its counts
in files while they run. Only the *protocol code* counts, which a ``library.toml`` defines.

For ``--against``, `changes` finds the changed lines that have not run.
"""
