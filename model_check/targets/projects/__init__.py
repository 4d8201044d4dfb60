"""A *project*: a Raft in any language, whose ``raft-ref.toml`` builds and starts its adapter.

`file` reads that file. `build` runs its build, in place or in a copy with other files, and
`relocation` keeps such a copy from using the original, and `installs` from replacing its programs.
`base` builds an earlier revision, if need
be with today's `adapter_files`. `probed` adds the probes for locations and coverage, in which only
the `protocol_code` counts. `omissions` keeps the copies of a large repository small, and
`go_modules` lets an adapter use the ``vendor`` folder of its Raft.
"""
