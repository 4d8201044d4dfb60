"""A *project*: a Raft in any language, whose ``raft-ref.toml`` builds and starts its adapter.

`file` reads that file, and `build` runs its build. `base` builds an earlier revision, if need be
with today's `adapter_files`. `probed` makes the `probed_build` for locations and coverage, in which
only the `protocol_code` counts. `go_modules` lets an adapter use the ``vendor`` folder of its Raft.
`python_adapter` guesses whether the adapter can be proved.

The base and the probes are built in `copies`. `relocation` keeps a copy from using the original,
and `installs` from replacing the original's programs. `omissions` keeps a copy small, and
`dependencies` adds what Git ignores. `cargo_outputs` keeps what Cargo has compiled in a copy, and
nowhere else. `python_imports` makes Python import from the copy, and `go_dependency` adds a Raft
that is a Go dependency to it. `installed_raft` finds a Python Raft that pip has installed.

`threads` prepares the build of a Go Raft that owns its threads. `scaffold/` writes the files of a
new project.
"""
